using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Millrace.Core.Model;
using Millrace.Protocol.Records;

namespace Millrace.Core.Tiering;

/// <summary>The bytes of manifests, pages and indexes: a line with the format and a CRC-32C, and then JSON.</summary>
internal static class RemoteFormat
{
    private static readonly JsonSerializerOptions Options = new() { Converters = { new OffsetConverter() } };

    public static byte[] Encode<T>(T value)
    {
        byte[] json = JsonSerializer.SerializeToUtf8Bytes(value, Options);
        return [.. Header(json), .. json];
    }

    /// <summary>Returns null if the bytes are corrupt or of another format.</summary>
    public static T? Decode<T>(ReadOnlySpan<byte> bytes)
        where T : class
    {
        int body = bytes.IndexOf((byte)'\n') + 1;
        try
        {
            return bytes[..body].SequenceEqual(Header(bytes[body..]))
                ? JsonSerializer.Deserialize<T>(bytes[body..], Options)
                : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private static byte[] Header(ReadOnlySpan<byte> json) =>
        Encoding.ASCII.GetBytes($"millrace 1 {Crc32C.Compute(json):x8}\n");

    private sealed class OffsetConverter : JsonConverter<Offset>
    {
        public override Offset Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            new(reader.GetInt64());

        public override void Write(Utf8JsonWriter writer, Offset value, JsonSerializerOptions options) =>
            writer.WriteNumberValue(value.Value);
    }
}
