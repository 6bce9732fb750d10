using System.Text.Json.Nodes;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Http.BigQuery;

/// <summary>Derives the columns that a table lacks from a record. New columns are nullable, and come last.</summary>
internal sealed class NewColumns(BigQuerySettings settings)
{
    private const int MaxDepth = 15;

    private static readonly string[] ReservedPrefixes =
        ["_TABLE_", "_FILE_", "_PARTITION", "_ROW_TIMESTAMP", "__ROOT__", "_COLIDENTIFIER"];

    /// <summary>The schema of a map's entry, which BigQuery stores in an array.</summary>
    public static Schema EntryOf(Schema? map) => Schema.Struct("entry", null,
        new Field("key", map?.Keys ?? Schema.String), new Field("value", map?.Values ?? Schema.String));

    public static IEnumerable<Value> ItemsOf(Schema? schema, Value value) => value.Kind != DataKind.Map ? value.Items
        : value.Entries.Select(entry => Value.Of(new Struct(EntryOf(schema), [entry.Key, entry.Value])));

    /// <summary>Whether a value without a declared schema shows its type: a null or an empty array does not.</summary>
    public static bool ShowsType(Value value) => value.Kind switch
    {
        DataKind.Null or DataKind.Unchanged => false,
        DataKind.Array => value.Items.Any(ShowsType),
        DataKind.Struct => value.Struct!.Values.Any(ShowsType),
        _ => true,
    };

    /// <summary>Adds to a TableSchema or a RECORD the fields that it lacks. Returns whether there were any.</summary>
    /// <param name="values">The values of the schema's fields; null if there are none.</param>
    public bool Add(JsonNode record, Schema schema, IReadOnlyList<Value>? values, bool isInferred, int depth = 1)
    {
        var (fields, hasAdded) = ((record["fields"] ??= new JsonArray()).AsArray(), false);
        isInferred |= schema.IsInferred;
        foreach (var (i, field) in (schema.Fields ?? []).Index())
        {
            var (name, value) = (settings.ColumnOf(field.Name), values?[i] ?? default);
            if (isInferred && !ShowsType(value))
                continue;
            var item = field.Schema.Type switch
            {
                "map" => EntryOf(field.Schema),
                "array" => field.Schema.Items ?? Schema.String,
                _ => field.Schema,
            };
            var known =
                fields.FirstOrDefault(f => name.Equals((string?)f!["name"], StringComparison.OrdinalIgnoreCase));
            var column = known ?? new JsonObject
            {
                ["name"] = Checked(name, depth),
                ["type"] = TypeOf(item),
                ["mode"] = field.Schema.Type is "map" or "array" ? "REPEATED" : "NULLABLE",
            };
            if ((string?)column["type"] is "RECORD" or "STRUCT" && TypeOf(item) == "RECORD")
            {
                hasAdded |= Add(column, item, null, isInferred, depth + 1);
                foreach (var child in (value.Kind is DataKind.Array or DataKind.Map ? ItemsOf(field.Schema, value)
                    : [value]).Select(child => child.Struct).OfType<Struct>())
                    hasAdded |= Add(column, child.Schema, child.Values, isInferred, depth + 1);
            }
            if (known is null && column["fields"] is not JsonArray { Count: 0 })
            {
                fields.Add(column);
                hasAdded = true;
            }
        }
        return hasAdded;
    }

    private static string TypeOf(Schema schema) => TypedTargets.TypeOf(schema).Kind switch
    {
        LogicalKind.Decimal => "BIGNUMERIC",
        LogicalKind.Date => "DATE",
        LogicalKind.Time => "TIME",
        LogicalKind.Timestamp or LogicalKind.ZonedTimestamp => "TIMESTAMP",
        LogicalKind.Integer => "INTEGER",
        LogicalKind.Float => "FLOAT",
        LogicalKind.Boolean => "BOOLEAN",
        LogicalKind.Bytes => "BYTES",
        LogicalKind.Struct => "RECORD",
        _ => "STRING", // also an array in an array, as JSON
    };

    public static bool IsName(string name) => name.Length is > 0 and <= 300
        && !ReservedPrefixes.Any(prefix => name.StartsWith(prefix, StringComparison.OrdinalIgnoreCase))
        && name.All(c => char.IsLetterOrDigit(c) || "_- &%=+:'<>#|".Contains(c));

    private static string Checked(string name, int depth) =>
        depth > MaxDepth ? throw new FieldException(name, $"BigQuery nests at most {MaxDepth} records")
        : IsName(name) ? name
        : throw new FieldException(name, "BigQuery does not allow the name; set sanitizeFieldNames or rename it");
}
