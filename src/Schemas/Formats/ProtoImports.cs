using Google.Protobuf.Reflection;

namespace Millrace.Schemas.Formats;

/// <summary>
/// The files that a schema may import without a reference. The Protobuf library has most of Google's. The others
/// are declared here, and this file system, which has no files, keeps the library away from the disk.
/// </summary>
internal sealed class ProtoImports : IFileSystem
{
    public static readonly Dictionary<string, string> Texts = new()
    {
        ["confluent/meta.proto"] = """
            syntax = "proto3";
            package confluent;
            import "google/protobuf/descriptor.proto";
            message Meta { string doc = 1; map<string, string> params = 2; repeated string tags = 3; }
            extend google.protobuf.FileOptions { Meta file_meta = 1088; }
            extend google.protobuf.MessageOptions { Meta message_meta = 1088; }
            extend google.protobuf.FieldOptions { Meta field_meta = 1088; }
            extend google.protobuf.EnumOptions { Meta enum_meta = 1088; }
            extend google.protobuf.EnumValueOptions { Meta enum_value_meta = 1088; }
            """,
        ["confluent/type/decimal.proto"] = """
            syntax = "proto3";
            package confluent.type;
            message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }
            """,
        ["confluent/type/variant.proto"] = """
            syntax = "proto3";
            package confluent.type;
            message Variant { bytes metadata = 1; bytes value = 2; }
            """,
        ["google/type/decimal.proto"] = """
            syntax = "proto3";
            package google.type;
            message Decimal { string value = 1; }
            """,
        ["google/type/interval.proto"] = """
            syntax = "proto3";
            package google.type;
            import "google/protobuf/timestamp.proto";
            message Interval { google.protobuf.Timestamp start_time = 1; google.protobuf.Timestamp end_time = 2; }
            """,
        ["google/type/localized_text.proto"] = """
            syntax = "proto3";
            package google.type;
            message LocalizedText { string text = 1; string language_code = 2; }
            """,
        ["google/type/phone_number.proto"] = """
            syntax = "proto3";
            package google.type;
            message PhoneNumber {
              message ShortCode { string region_code = 1; string number = 2; }
              oneof kind { string e164_number = 1; ShortCode short_code = 2; }
              string extension = 3;
            }
            """,
    };

    public bool Exists(string path) => false;

    public TextReader OpenText(string path) => throw new FileNotFoundException("Imports are not read from disk.", path);
}
