using Millrace.Schemas.Formats;

namespace Millrace.Unit.Schemas;

/// <summary>protoc 35.1 compiles the accepted files, with the same types, and refuses the others.</summary>
public sealed class ProtobufGrammarTests
{
    private const string Proto2 = "syntax = \"proto2\"; package p;\n";
    private const string Proto3 = "syntax = \"proto3\"; package p;\n";
    private const string Rule = "import 'google/protobuf/descriptor.proto'; message R { repeated R r = 1; "
        + "double d = 2; } extend .google.protobuf.FieldOptions { R rule = 5000; } ";

    [Theory]
    [InlineData(Proto3 + "message O { enum K { N = 0; } } message M { O\n  .K f = 1; }", ".p.O.K")]
    [InlineData(Proto3 + "message M { repeated . p /* . */ . M f = 1; }", ".p.M")]
    [InlineData(Proto3 + "message M { optional.p.M f = 1; map<int32, p .\fM> g = 2; }", ".p.M")]
    [InlineData(Proto3 + "message M { map f = 1; } message map {}", ".p.map")]
    [InlineData(Proto3 + "message M { KIND f = 1; message Kind {} enum KIND { A = 0; } }", ".p.M.KIND")]
    [InlineData(Proto3 + "import weak 'google/type/' \"decimal.proto\"; message M { google.type.Decimal f = 1; }",
        ".google.type.Decimal")]
    [InlineData(Proto3 + "import 'google/type/interval.proto'; message M { google.type.Interval f = 1; }",
        ".google.type.Interval")]
    [InlineData(Proto3 + Rule + "message M { M f = 1 [(p . rule) = { r < d: - inf > r [{ d: 1e+5 }, <d: 1.5>] }]; }",
        ".p.M")]
    [InlineData(Proto2 + "message M { optional E f = 1; } enum E { reserved -5 to - 2, 9; B = - 0x1; } /***/", ".p.E")]
    [InlineData(Proto3 + "message M { M f = 1; } service S { rpc R (stream .p.M) returns (p . M) { ; } }", ".p.M")]
    [InlineData(Proto2 + "message M { optional M f = 1; extensions 2, 5, 9 to max; } "
        + "extend M { optional double d = 2 [default = - 1e+3]; }", ".p.M")]
    [InlineData("edition = '2023'; package p; option features = { field_presence: IMPLICIT }; "
        + "message M { reserved a, b; M f = 1 [features.message_encoding = DELIMITED]; }", ".p.M")]
    [InlineData("edition = '2024'; package p; export message M { local enum E { E_A = 0; } E f = 1; }", ".p.M.E")]
    public void WhatProtocCompilesIsAcceptedAndSurvivesItsStoredForms(string text, string type)
    {
        var schema = Parse(text);
        foreach (var form in new[] { schema.Canonical, schema.Normalized, schema.Formatted("serialized") })
            Assert.Equal(type, Parse(form).Messages[".p.M"].Fields[0].TypeName);
    }

    [Theory]
    [InlineData("edition = '2022'; message M {}")]
    [InlineData("edition = '2023'; message M { optional int32 a = 1; }")]
    [InlineData(Proto3 + "message M { reserved a; }")]
    [InlineData(Proto3 + "message M { M . = 1; }")]
    [InlineData(Proto3 + "export message M {}")]
    public void WhatProtocRefusesIsRefused(string text) => Assert.Throws<InvalidSchemaException>(() => Parse(text));

    [Fact]
    public void ADescriptorHasItsMapEntriesAfterTheDeclaredMessages()
    {
        var serialized = Parse(Proto3 + "message M { map<string, string> tags = 1; message A {} message B {} }")
            .Formatted("serialized");
        Assert.Equal(["A", "B", "TagsEntry"], Parse(serialized).File.MessageTypes[0].NestedTypes.Select(it => it.Name));
    }

    private static ProtobufSchema Parse(string text) => (ProtobufSchema)ParsedSchema.Parse(SchemaFormat.Protobuf, text);
}
