using System.Text.Json.Nodes;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Pipelines.Types;

/// <param name="Columns">Null for a collection, whose documents have no schema.</param>
/// <param name="Key">The names of the key's columns.</param>
internal sealed record EventTable(string Name, IReadOnlyList<Field>? Columns, IReadOnlyList<string> Key)
{
    /// <summary>The enums of the columns or of their elements, by the columns' names.</summary>
    public Dictionary<string, EventEnum> Enums { get; init; } = [];
}

internal sealed record EventEnum(string Name, IReadOnlyList<string> Labels);

/// <summary>
/// The JSON Schema of what <see cref="Millrace.Schemas.Converters.PlainJson"/> writes. No column of a row is required:
/// an old row, an update with unchanged values and an event from before a migration all lack some. Pure.
/// </summary>
/// <param name="spell">Returns a column's name as the schema is to have it.</param>
internal sealed class EventSchemas(Func<string, string> spell)
{
    /// <summary>The format of a string with a number that .NET's decimal holds exactly.</summary>
    public const string DecimalFormat = "decimal";

    /// <summary>The format of a date and time without an offset.</summary>
    public const string LocalTimeFormat = "date-time-local";

    private const int MaxDecimalDigits = 28, MaxTimeDigits = 7;
    private const string Source = "ChangeSource", EventSuffix = "Event";

    /// <summary>A schema that accepts an event of any of the tables.</summary>
    public static JsonObject DocumentOf(IEnumerable<EventTable> tables)
    {
        var definitions = new EventSchemas(name => name).DefinitionsOf(tables);
        var events = definitions.Select(it => it.Key).Where(it => it.EndsWith(EventSuffix, StringComparison.Ordinal));
        return new JsonObject
        {
            ["$schema"] = "http://json-schema.org/draft-07/schema#",
            ["anyOf"] = ListOf(events.Select(ReferenceTo)),
            ["definitions"] = definitions,
        };
    }

    /// <summary>The event, the row and the key of each table.</summary>
    public JsonObject DefinitionsOf(IEnumerable<EventTable> tables)
    {
        var definitions = new JsonObject();
        var names = new Identifiers();
        foreach (var table in tables)
        {
            var name = names.Add(table.Name);
            definitions[name + EventSuffix] = EventOf(table.Columns is null ? null : $"{name}Row");
            if (table.Columns is not { } columns)
                continue;
            definitions[$"{name}Row"] = ObjectOf(PropertiesOf(columns));
            if (columns.Where(column => table.Key.Contains(column.Name)).ToList() is [_, ..] key)
                definitions[$"{name}Key"] = ObjectOf(PropertiesOf(key), [.. key.Select(column => spell(column.Name))]);
        }

        definitions[Source] = ObjectOf(new JsonObject
        {
            ["connector"] = Typed(["string"]),
            ["name"] = Typed(["string"]),
            ["ts_ms"] = Typed(["integer"], "int64"),
            ["db"] = Typed(["string"]),
            ["schema"] = Typed(["string", "null"]),
            ["table"] = Typed(["string", "null"]),
        });
        return definitions;
    }

    /// <param name="row">The row's definition; null for any JSON.</param>
    private static JsonObject EventOf(string? row)
    {
        var properties = new JsonObject
        {
            ["op"] = Described(Typed(["string"]), "r: a copied row; c: insert; u: update; d: delete."),
            ["before"] = Described(Row(), "The old row, with only the columns that the source has sent."),
            ["after"] = Described(Row(), "The new row, without the columns that are listed as unchanged."),
            ["unchanged"] = ValueOf(Schema.ArrayOf(Schema.String)),
            ["source"] = ReferenceTo(Source),
            ["ts_ms"] = Typed(["integer", "null"], "int64"),
        };
        return ObjectOf(properties, "op", "source");

        JsonObject Row() => row is null ? new JsonObject()
            : new JsonObject { ["oneOf"] = ListOf([Typed(["null"]), ReferenceTo(row)]) };
    }

    /// <summary>An array with other bounds or dimensions than its column declares is the source's text.</summary>
    private static JsonObject ColumnOf(Schema schema)
    {
        var value = ValueOf(schema);
        if (schema.Type == "array")
            value["type"] = TextsOf(schema.Optional ? ["array", "string", "null"] : ["array", "string"]);
        return value;
    }

    private static JsonObject ValueOf(Schema schema)
    {
        var type = DataType.Of(schema);
        if (TypesOf(schema, type) is not [_, ..] types)
            return [];
        var value = Typed(schema.Optional ? [.. types, "null"] : types, FormatOf(schema, type));
        if (schema.Items is { } items)
            value["items"] = ValueOf(items);
        return value;
    }

    /// <summary>Empty for any JSON. An integer beyond 2^53, NaN and an infinity are strings.</summary>
    private static string[] TypesOf(Schema schema, DataType type) => schema.Type switch
    {
        _ when IsText(type) => ["string"],
        _ when type.Kind == LogicalKind.Json => [],
        "int8" or "int16" or "int32" => ["integer"],
        "int64" => ["integer", "string"],
        "float" or "double" => ["number", "string"],
        "string" or "bytes" => ["string"],
        "boolean" or "array" => [schema.Type],
        _ => [],
    };

    /// <summary>A format chooses a type in C#, so values that such a type would round get none.</summary>
    private static string? FormatOf(Schema schema, DataType type) => type switch
    {
        { Kind: LogicalKind.Decimal, Precision: <= MaxDecimalDigits, Scale: >= 0 and <= MaxDecimalDigits } =>
            DecimalFormat,
        { Kind: LogicalKind.Date } => "date",
        { Kind: LogicalKind.Timestamp, Scale: null or <= MaxTimeDigits } => LocalTimeFormat,
        { Kind: LogicalKind.ZonedTimestamp, Scale: null or <= MaxTimeDigits } => "date-time",
        { Kind: LogicalKind.Uuid } => "uuid",
        _ when IsText(type) => null,
        _ when schema.Type == "bytes" => "byte",
        _ => schema.Type is "int64" or "float" or "double" ? schema.Type : null,
    };

    private static bool IsText(DataType type) =>
        type is { Kind: LogicalKind.Decimal } or { IsTemporal: true, Kind: not LogicalKind.Duration };

    private static JsonObject Typed(string[] types, string? format = null)
    {
        var schema = new JsonObject { ["type"] = types is [var only] ? (JsonNode?)only : TextsOf(types) };
        if (format is not null)
            schema["format"] = format;
        return schema;
    }

    private static JsonObject ObjectOf(JsonObject properties, params string[] required)
    {
        var schema = new JsonObject { ["type"] = "object", ["properties"] = properties };
        if (required.Length > 0)
            schema["required"] = TextsOf(required);
        return schema;
    }

    private static JsonObject Described(JsonObject schema, string description)
    {
        schema["description"] = description;
        return schema;
    }

    private static JsonObject ReferenceTo(string definition) => new() { ["$ref"] = $"#/definitions/{definition}" };

    private static JsonArray TextsOf(string[] texts) => ListOf(texts.Select(text => (JsonNode?)text));

    private static JsonArray ListOf(IEnumerable<JsonNode?> items) => new(items.ToArray());

    private JsonObject PropertiesOf(IEnumerable<Field> columns) =>
        new(columns.Select(column => new KeyValuePair<string, JsonNode?>(spell(column.Name), ColumnOf(column.Schema))));
}
