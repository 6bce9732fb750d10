using System.Text;
using System.Text.Json;
using Millrace.Schemas.Data;
using Millrace.Schemas.Formats;

namespace Millrace.Schemas.Converters;

/// <summary>
/// Derives the Connect schema of a JSON Schema. A part that allows several types, any member, or itself again becomes
/// <see cref="Any"/>.
/// </summary>
internal sealed class JsonSchemaTypes
{
    /// <summary>Shared definitions are expanded at each use. Objects and arrays beyond this count stay JSON.</summary>
    private const int MaxTypes = 100_000;

    private readonly List<JsonPart> _enclosing = [];
    private int _types;

    public JsonSchemaTypes(JsonPart root) => Schema = SchemaOf(root);

    /// <summary>
    /// Any JSON value, held as its text. Its parameters tell it from a string that a converter has named so, which
    /// stays a string in JSON.
    /// </summary>
    public static Schema Any { get; } =
        Schema.String.Named("io.debezium.data.Json", 1, ("json.schema", "any")).AsOptional();

    public Schema Schema { get; }

    /// <summary>Whether a converter wrote the schema, which then describes every member.</summary>
    public bool IsAnnotated { get; private set; }

    public static bool IsAny(Schema? schema) => ReferenceEquals(schema?.Parameters, Any.Parameters);

    private static string? Text(JsonElement? json) => json is { ValueKind: JsonValueKind.String } it ? $"{it}" : null;

    private static int? Number(JsonElement? json) =>
        json is { ValueKind: JsonValueKind.Number } it && it.TryGetInt32(out var number) ? number : null;

    private static string? DefaultOf(Schema schema, JsonElement? json)
    {
        try
        {
            return json is not { ValueKind: not JsonValueKind.Null } given ? null
                : Encoding.UTF8.GetString(JsonSchemaCodec.Raised(schema, Value.OfJson(given.GetRawText())).ToJson());
        }
        catch (Exception unfit) when (unfit is FormatException or JsonException)
        {
            return null; // JSON Schema does not require a default to be valid.
        }
    }

    private Schema SchemaOf(JsonPart part)
    {
        _types++;
        IsAnnotated |= (part.Keyword("connect.index") ?? part.Keyword("connect.type")) is not null;
        if (Plain(part) is not { } plain)
            return Any;
        var schema = LogicalTypes.Check(plain with
        {
            Optional = part.Allows(JsonTypes.Null),
            Name = Text(part.Annotation("title")),
            Doc = Text(part.Annotation("description")),
            Version = Number(part.Annotation("connect.version")),
            Parameters = part.Annotation("connect.parameters") is { ValueKind: JsonValueKind.Object } parameters
                ? [.. parameters.EnumerateObject().Select(p => (p.Name, p.Value.ToString()))] : null,
        });
        return schema with { Default = DefaultOf(schema, part.Annotation("default")) };
    }

    private Schema? Plain(JsonPart part)
    {
        var connect = Text(part.Annotation("connect.type"));
        switch (part.SingleType)
        {
            case JsonTypes.Integer: return new Schema(connect is "int8" or "int16" or "int32" ? connect : "int64");
            case JsonTypes.Number or JsonTypes.String when connect == "bytes": return Schema.Bytes;
            case JsonTypes.Number: return connect == "float32" ? Schema.Float : Schema.Double;
            case JsonTypes.String: return Schema.String;
            case JsonTypes.Boolean: return Schema.Boolean;
            case JsonTypes.None: return null;
        }
        if (_types > MaxTypes || _enclosing.Count >= SchemaLimits.MaxDepth || _enclosing.Exists(part.HasShapeOf))
            return null;
        _enclosing.Add(part);
        var container = part.SingleType == JsonTypes.Array ? ArrayOf(part, isMap: connect == "map") : ObjectOf(part);
        _enclosing.RemoveAt(_enclosing.Count - 1);
        return container;
    }

    private Schema? ArrayOf(JsonPart part, bool isMap)
    {
        if (!part.Items.IsDeclared)
            return null;
        var item = SchemaOf(part.Items);
        return isMap && item.Fields is [var key, var value] ? Schema.MapOf(key.Schema, value.Schema)
            : Schema.ArrayOf(item);
    }

    private Schema? ObjectOf(JsonPart part)
    {
        if (part.Keyword("properties") is null)
            return part.Others.IsDeclared ? Schema.MapOf(Schema.String, SchemaOf(part.Others)) : null;
        return new Schema("struct")
        {
            Fields = [.. part.Properties.OrderBy(it => Number(it.Value.Keyword("connect.index")) ?? int.MaxValue)
                .Select(it => FieldOf(it.Key, it.Value))],
        };

        Field FieldOf(string name, JsonPart member)
        {
            var isAlwaysPresent = part.Required.Contains(name) || member.Keyword("connect.index") is not null;
            return new Field(name, isAlwaysPresent ? SchemaOf(member) : SchemaOf(member).AsOptional());
        }
    }
}
