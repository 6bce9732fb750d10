using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Http.Search;

/// <summary>
/// Maps the fields of the records' schemas that an index has not mapped, so that no first value decides their types.
/// What the index or its template says stays. Owned by one task.
/// </summary>
internal sealed class IndexMapping(SearchClient client, string index, SinkContext context)
{
    private const int MaxSchemas = 1000;
    private readonly Loss _allowed = context.Config.AllowedLosses;
    private readonly string _path = $"{Uri.EscapeDataString(index)}/_mapping";

    /// <summary>The fields of each schema whose mapping would drop a fraction.</summary>
    private readonly Dictionary<Schema, List<WholeField>> _known = new(ReferenceEqualityComparer.Instance);

    /// <summary>Maps the fields of a record that has a schema, and checks its values against the mapping.</summary>
    /// <exception cref="SinkRecordException">The index would search a value as another.</exception>
    public async ValueTask PrepareAsync(SinkRecord record, CancellationToken cancellation)
    {
        if (record.Row is not { Schema: { IsInferred: false } schema })
            return;
        if (_known.TryGetValue(schema, out var fields) && RefusalOf(record, fields) is null)
            return;

        // The name may be an alias that leads to another index now, so the mapping is also read before a refusal.
        if (_known.Count >= MaxSchemas)
            _known.Clear();
        if (RefusalOf(record, _known[schema] = await MapAsync(schema, cancellation)) is { } refusal)
            throw refusal;
    }

    private static JsonElement Member(JsonElement owner, string name) =>
        owner.ValueKind == JsonValueKind.Object && owner.TryGetProperty(name, out var member) ? member : default;

    private static Schema ElementOf(Schema schema) => schema.Items is { } items ? ElementOf(items) : schema;

    /// <summary>An index that is strict, or has rules for new fields, has its own plan for them.</summary>
    private static bool TakesFields(JsonElement mapping) => Member(mapping, "dynamic").ToString() is "" or "true"
        && Member(mapping, "dynamic_templates").ToString() is "" or "[]"
        && Member(mapping, "type").ToString() is "" or "object" or "nested"
        && Member(mapping, "enabled").ValueKind != JsonValueKind.False;

    private static IEnumerable<Value> ValuesAt(Value value, ArraySegment<string> path) =>
        value.Kind == DataKind.Array ? value.Items.SelectMany(item => ValuesAt(item, path))
        : path.Count == 0 ? [value]
        : value.Struct is { } owner ? ValuesAt(owner.Values[owner.Schema.IndexOf(path[0])], path[1..]) : [];

    private SinkRecordException? RefusalOf(SinkRecord record, List<WholeField> fields)
    {
        foreach (var (path, from, to) in fields)
        {
            foreach (var value in ValuesAt(Value.Of(record.Row), path))
            {
                if ((Fit.Check(from, value, to) & ~_allowed) is var loss and not Loss.None
                    && new ConversionException(from, to, loss) is var unfit)
                    return new SinkRecordException(unfit.Message, string.Join('.', path), record, unfit);
            }
        }
        return null;
    }

    private async Task<List<WholeField>> MapAsync(Schema schema, CancellationToken cancellation)
    {
        var fields = new List<WholeField>();
        try
        {
            var indices = await client.SendAsync(HttpMethod.Get, _path, null, cancellation);
            var mapping = Member(indices.EnumerateObject().FirstOrDefault().Value, "mappings");
            if (Missing(schema, mapping, [], mayAdd: true, fields) is { } missing)
                await client.SendAsync(HttpMethod.Put, _path, missing, cancellation);
        }
        catch (ConnectorException e)
        {
            context.Found?.Invoke(new Finding("mapping_not_set", $"index {index} guesses the types of new fields from "
                + $"their first values, because {e.Problem}", "allow the user to read and change the mapping, or set "
                + "schema.ignore=true")
            { Severity = Severity.Hint });
        }
        return fields;
    }

    /// <summary>Returns the mapping of the fields that a struct's mapping lacks; null if there are none.</summary>
    private JsonObject? Missing(Schema schema, JsonElement mapping, string[] path, bool mayAdd, List<WholeField> fields)
    {
        var missing = new JsonObject();
        mayAdd &= TakesFields(mapping);
        foreach (var field in schema.Fields!.Where(field => !field.Schema.IsInferred))
        {
            var element = ElementOf(field.Schema);
            var mapped = field.Name.Split('.').Aggregate(mapping, (at, name) => Member(Member(at, "properties"), name));
            var type = Member(mapped, "type").ToString();
            if (field.Schema.Logical.Kind == LogicalKind.Vector && (type == "double" || (type == "" && mayAdd)))
                context.Found?.Invoke(UnsearchableVector(field.Name));
            if (element.Fields is not null && !element.Logical.IsNumeric)
            {
                if (Missing(element, mapped, [.. path, field.Name], mayAdd, fields) is not { } members)
                    continue;
                if (type.Length > 0)
                    members["type"] = type;
                missing[field.Name] = members;
            }
            else if (mapped.ValueKind != JsonValueKind.Undefined)
                Compare(element.Logical, type, [.. path, field.Name], fields);
            else if (mayAdd && MappingOf(element) is { } added)
                missing[field.Name] = added;
        }
        return missing.Count == 0 ? null : new JsonObject { ["properties"] = missing };
    }

    /// <summary>A vector's mapping has a dimension and a measure of distance, which no record states.</summary>
    private Finding UnsearchableVector(string field) => new("vector_as_numbers",
        $"index {index} maps the vector {field} as plain numbers, which no vector search can use",
        "write to a new index that maps it as dense_vector in Elasticsearch, or as knn_vector in OpenSearch")
    { Severity = Severity.Hint };

    /// <summary>A mapping cannot be widened, so numbers get the widest. Text is mapped as the server would map it.
    /// </summary>
    private JsonObject? MappingOf(Schema schema) => schema.Logical.Kind switch
    {
        LogicalKind.Map => null,
        LogicalKind.Boolean => new() { ["type"] = "boolean" },
        LogicalKind.Integer or LogicalKind.Duration => new() { ["type"] = "long" },
        LogicalKind.Float or LogicalKind.Decimal when schema.Type != "string" => new() { ["type"] = "double" },
        LogicalKind.Bytes or LogicalKind.Bits => new() { ["type"] = "binary" },

        // Debezium's IsoDate ends in Z, which the server's format of dates does not take.
        LogicalKind.Date or LogicalKind.Timestamp or LogicalKind.ZonedTimestamp
            when schema.Logical.Subtype != "IsoDate" =>
            new() { ["type"] = "date", ["ignore_malformed"] = _allowed.HasFlag(Loss.Infinity) },
        _ => new()
        {
            ["type"] = "text",
            ["fields"] = JsonNode.Parse("""{"keyword":{"type":"keyword","ignore_above":256}}"""),
        },
    };

    /// <summary>
    /// The stored document keeps every digit. A whole type drops the fraction from all searches, which is refused. A
    /// float is what the server gives every fraction by itself, and only blurs the last digits, which is reported.
    /// </summary>
    private void Compare(DataType from, string type, string[] path, List<WholeField> fields)
    {
        if (from.Kind is not (LogicalKind.Float or LogicalKind.Decimal))
            return;
        if (type is "byte" or "short" or "integer" or "long")
            fields.Add(new WholeField(path, from, new DataType(LogicalKind.Integer) { Label = type }));
        else if (type is "float" or "half_float" && from.Bits != 32 && !_allowed.HasFlag(Loss.Rounding))
            context.Found?.Invoke(new Finding("mapping_rounds", $"index {index} maps field {string.Join('.', path)} of "
                + $"type {from} as {type}, so searches and aggregations see rounded values",
                $"write to a new index, or add rounding to {Losses.Property}")
            { Severity = Severity.Hint });
    }

    private sealed record WholeField(string[] Path, DataType From, DataType To);
}
