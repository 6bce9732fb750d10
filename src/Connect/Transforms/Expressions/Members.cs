using System.Globalization;
using System.Text.Json;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Transforms.Expressions;

/// <summary>Resolves the variables of expressions and member access: fields, headers and schema properties.</summary>
internal static class Members
{
    private static readonly Dictionary<string, Evaluation> Known = new(StringComparer.Ordinal)
    {
        ["value"] = r => Of(r.ValueSchema, r.Value),
        ["key"] = r => Of(r.KeySchema, r.Key),
        ["topic"] = r => r.Topic,
        ["partition"] = r => (decimal?)r.Partition,
        ["offset"] = r => (decimal?)r.Offset,
        ["timestamp"] = r => (decimal?)r.Timestamp,
        ["header"] = r => r,
        ["headers"] = r => r,
        ["valueSchema"] = r => r.ValueSchema,
        ["keySchema"] = r => r.KeySchema,
        ["null"] = _ => null,
        ["true"] = _ => true,
        ["false"] = _ => false,
    };

    public static string Variables => string.Join(", ", Known.Keys);

    public static Evaluation? Variable(string name) => Known.GetValueOrDefault(name);

    /// <summary>
    /// Returns a member of a value; null if the value is null. A missing struct field is an error, because a misspelt
    /// condition would otherwise silently drop everything.
    /// </summary>
    public static object? Get(object? owner, object? name) => owner switch
    {
        null => null,
        Struct row => Field(row, Operators.Text(name)),
        ConnectRecord record => record.Header(Operators.Text(name)),
        RecordHeader header when name is "value" => Of(header.Schema, header.Value),
        RecordHeader header when name is "schema" => header.Schema,
        Schema schema when name is "name" => schema.Name,
        Schema schema when name is "version" => schema.Version is { } version ? (decimal)version : null,
        Schema schema when name is "type" => schema.Type,
        Dictionary<string, object?> map => map.GetValueOrDefault(Operators.Text(name)),
        List<object?> list when name is decimal index => index >= 0 && index < list.Count ? list[(int)index] : null,
        _ => throw new ExpressionException($"'{Operators.Text(owner)}' has no member {Operators.Text(name)}"),
    };

    public static object? Of(Schema? schema, Value value)
    {
        if (value.Struct is not null || value.IsNull)
            return value.Struct;
        if (value.IsUnchanged)
            return Unchanged.Instance;
        if (schema?.Logical is { IsUnscaledBytes: true } type)
            return Operators.Parsed(type.Text(value)!);
        using var document = JsonDocument.Parse(value.ToJson());
        return schema?.Type is "float" or "double" && document.RootElement.ValueKind == JsonValueKind.String
            ? double.Parse(value.Text!, CultureInfo.InvariantCulture)
            : Of(document.RootElement);
    }

    private static object? Field(Struct row, string name)
    {
        var index = row.Schema.IndexOf(name);
        return index >= 0 ? Of(row.Schema.Fields![index].Schema, row.At(index)) : throw new ExpressionException(
            $"{row.Schema.Name} has no field {name}; narrow the transform with topic.regex or a predicate");
    }

    private static object? Of(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.String => json.GetString(),
        JsonValueKind.Number => json.TryGetDecimal(out var number) ? number : json.GetDouble(),
        JsonValueKind.True => true,
        JsonValueKind.False => false,
        JsonValueKind.Array => json.EnumerateArray().Select(Of).ToList(),
        JsonValueKind.Object => json.EnumerateObject().DistinctBy(m => m.Name)
            .ToDictionary(m => m.Name, m => Of(m.Value), StringComparer.Ordinal),
        _ => null,
    };
}
