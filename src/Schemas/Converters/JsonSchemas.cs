using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text.Json;
using Millrace.Schemas.Data;

namespace Millrace.Schemas.Converters;

/// <summary>Parses the schemas that Kafka Connect's JsonConverter writes.</summary>
internal static class JsonSchemas
{
    /// <summary>The reverse of <see cref="Schema.ToString"/>.</summary>
    public static Schema Parse(string json) => Parse(JsonElement.Parse(json));

    /// <param name="json">The schema.</param>
    /// <param name="shared">
    /// The fields of earlier schemas, by the hash of their text. Most of a change event's schema is the same for all
    /// tables.
    /// </param>
    /// <exception cref="FormatException">The JSON is not a schema.</exception>
    public static Schema Parse(JsonElement json, Dictionary<UInt128, Field>? shared = null)
    {
        var type = Text(json, "type");
        if (type is not ("boolean" or "int8" or "int16" or "int32" or "int64" or "float" or "double" or "bytes"
            or "string" or "array" or "map" or "struct"))
            throw new FormatException("its schema has a part without a type of Kafka Connect");
        var schema = new Schema(type)
        {
            Optional = Member(json, "optional")?.ValueKind == JsonValueKind.True,
            Name = Text(json, "name"),
            Version = Member(json, "version") is { ValueKind: JsonValueKind.Number } version ? version.GetInt32()
                : null,
            Doc = Text(json, "doc"),
            Default = Member(json, "default")?.GetRawText(),
            Parameters = Member(json, "parameters") is { ValueKind: JsonValueKind.Object } parameters
                ? [.. parameters.EnumerateObject().Select(p => (p.Name, p.Value.ToString()))] : null,
            Items = type == "array" ? Parse(Required(json, "items"), shared) : null,
            Keys = type == "map" ? Parse(Required(json, "keys"), shared) : null,
            Values = type == "map" ? Parse(Required(json, "values"), shared) : null,
            Fields = type == "struct" ? Fields(Required(json, "fields"), shared) : null,
        };
        return LogicalTypes.Check(schema);
    }

    private static Field[] Fields(JsonElement json, Dictionary<UInt128, Field>? shared)
    {
        Field[] fields = json.ValueKind != JsonValueKind.Array ? throw Lacks("fields")
            : [.. json.EnumerateArray().Select(field => FieldOf(field, shared))];
        return fields.DistinctBy(field => field.Name).Count() == fields.Length ? fields
            : throw new FormatException("its schema has two fields of one name");
    }

    private static Field FieldOf(JsonElement json, Dictionary<UInt128, Field>? shared)
    {
        var hash = HashOf(JsonMarshal.GetRawUtf8Value(json));
        if (shared?.GetValueOrDefault(hash) is { } known)
            return known;
        var field = new Field(Text(json, "field") ?? throw Lacks("field"), Parse(json, shared));
        shared?.Add(hash, field);
        return field;
    }

    private static UInt128 HashOf(ReadOnlySpan<byte> text)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(text, hash);
        return MemoryMarshal.Read<UInt128>(hash);
    }

    private static JsonElement? Member(JsonElement json, string name) => json.ValueKind == JsonValueKind.Object
        && json.TryGetProperty(name, out var member) && member.ValueKind != JsonValueKind.Null ? member : null;

    private static string? Text(JsonElement json, string name) =>
        Member(json, name) is { ValueKind: JsonValueKind.String } text ? text.GetString() : null;

    private static JsonElement Required(JsonElement json, string name) => Member(json, name) ?? throw Lacks(name);

    private static FormatException Lacks(string member) => new($"its schema lacks \"{member}\"");
}
