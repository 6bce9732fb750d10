using System.IO.Compression;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Millrace.Pipelines.Core;

/// <summary>The form of what a pipeline stores. Members' names are part of the format.</summary>
internal static class StoredJson
{
    private static readonly JsonSerializerOptions Options = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault,
        Converters = { new JsonStringEnumConverter(JsonNamingPolicy.SnakeCaseLower) },
    };

    public static string Write<T>(T value) => JsonSerializer.Serialize(value, Options);

    public static T Read<T>(string json) => JsonSerializer.Deserialize<T>(json, Options) ?? throw new JsonException();

    /// <summary>Compresses text with Brotli, and returns that in Base64.</summary>
    public static string Pack(string text) => Compress(stream => stream.Write(Encoding.UTF8.GetBytes(text)));

    public static string Unpack(string packed)
    {
        using var text = new StreamReader(Decompress(packed));
        return text.ReadToEnd();
    }

    /// <summary>Packs a value's JSON without holding that in memory.</summary>
    public static string WritePacked<T>(T value) => Compress(json => JsonSerializer.Serialize(json, value, Options));

    public static T ReadPacked<T>(string packed)
    {
        using var json = Decompress(packed);
        return JsonSerializer.Deserialize<T>(json, Options) ?? throw new JsonException();
    }

    private static string Compress(Action<Stream> write)
    {
        using var packed = new MemoryStream();
        using (var brotli = new BrotliStream(packed, CompressionLevel.Fastest, leaveOpen: true))
            write(brotli);
        return Convert.ToBase64String(packed.ToArray());
    }

    private static BrotliStream Decompress(string packed) =>
        new(new MemoryStream(Convert.FromBase64String(packed)), CompressionMode.Decompress);
}
