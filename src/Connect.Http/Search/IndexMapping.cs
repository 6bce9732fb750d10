using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;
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

    /// <summary>The metadata fields of OpenSearch and Elasticsearch.</summary>
    private static readonly string[] OwnNames =
    [
        "_data_stream_timestamp", "_doc_count", "_feature", "_field_names", "_id", "_ignored", "_ignored_source",
        "_index", "_nested_path", "_routing", "_seq_no", "_size", "_source", "_tier", "_tsid", "_type", "_version",
    ];
    private readonly Loss _allowed = context.Config.AllowedLosses;

    /// <summary>
    /// Whether the rows are a pipeline's flattened documents. Each has the types of its own values, and the next may
    /// have a fraction where this one has an integer.
    /// </summary>
    private readonly bool _hasDocuments =
        SinkPipeline.FlattensDocuments(context.Config) && context.Config[SearchProperties.Managed];

    private readonly string _path = $"{Uri.EscapeDataString(index)}/_mapping";
    private readonly Dictionary<Schema, Mapped> _known = new(ReferenceEqualityComparer.Instance);

    /// <summary>What the server gives text by itself.</summary>
    public static JsonObject Text => new()
    {
        ["type"] = "text",
        ["fields"] = JsonNode.Parse("""{"keyword":{"type":"keyword","ignore_above":256}}"""),
    };

    /// <summary>The dimensions of the vectors, as a table's definition states them.</summary>
    public Dictionary<string, int> Vectors { get; init; } = [];

    /// <summary>Whether a document can have a field of this name beside any others. A dot makes an object.</summary>
    public static bool TakesName(string name) => !name.Contains('.') && !OwnNames.Contains(name);

    /// <summary>Maps and checks the fields of a record that has a schema. Returns it with its JSON as objects.
    /// </summary>
    /// <exception cref="SinkRecordException">The index would search a value as another.</exception>
    public async ValueTask<SinkRecord> PrepareAsync(SinkRecord record, CancellationToken cancellation)
    {
        if (record.Row is not { Schema: var schema } row || (schema.IsInferred && !_hasDocuments))
            return record;

        // The name may be an alias that leads to another index now, so the mapping is also read before a refusal.
        if (!_known.TryGetValue(schema, out var mapped) || RefusalOf(record, mapped.Whole) is not null)
        {
            await MapAsync(schema, cancellation);
            mapped = _known[schema];
            if (RefusalOf(record, mapped.Whole) is { } refusal)
                throw refusal;
        }
        if (mapped.Objects.Count == 0)
            return record;
        var values = row.Values.ToArray();
        foreach (var at in mapped.Objects)
            values[at] = values[at].Kind == DataKind.String ? JsonObjects.Of(values[at]) : values[at];
        return record with { Row = new Struct(schema, values) };
    }

    public async Task MapAsync(Schema schema, CancellationToken cancellation)
    {
        var mapped = new Mapped([], []);
        try
        {
            var mapping = await ReadAsync(cancellation);
            if (TakesFields(mapping) && await MapSpecialAsync(schema, mapping, cancellation))
                mapping = await ReadAsync(cancellation);
            foreach (var (at, field) in schema.Fields!.Index().Where(it => IsJson(it.Item)))
            {
                var isFlat = Member(Find(mapping, field), "properties").ValueKind == JsonValueKind.Undefined;
                if (isFlat && JsonMembers.MappingOf(field.Name, context.Config) is not null)
                    context.Found?.Invoke(JsonMembers.NotApplied(index, field.Name));
                if (TakesObjects(Find(mapping, field)))
                    mapped.Objects.Add(at);
                else
                    context.Found?.Invoke(JsonAsText(field.Name));
            }
            if (Missing(schema, mapping, [], mayAdd: true, mapped.Whole) is { } missing)
                await client.SendAsync(HttpMethod.Put, _path, missing, cancellation);
        }
        catch (ConnectorException e)
        {
            context.Found?.Invoke(new Finding("mapping_not_set", $"index {index} guesses the types of new fields from "
                + $"their first values, because {e.Problem}", "allow the user to read and change the mapping, or set "
                + "schema.ignore=true")
            { Severity = Severity.Hint });
        }
        if (_known.Count >= MaxSchemas)
            _known.Clear();
        _known[schema] = mapped;
    }

    private static JsonElement Find(JsonElement mapping, Field field) =>
        field.Name.Split('.').Aggregate(mapping, (at, name) => Member(Member(at, "properties"), name));

    private static bool TakesObjects(JsonElement field) => field.ValueKind == JsonValueKind.Object
        && Member(field, "type").ToString() is "" or "object" or "nested" or "flat_object" or "flattened";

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

    private async Task<JsonElement> ReadAsync(CancellationToken cancellation) => Member((await client.SendAsync(
        HttpMethod.Get, _path, null, cancellation)).EnumerateObject().FirstOrDefault().Value, "mappings");

    /// <summary>Maps the fields whose types each product names differently. Returns whether there were any.</summary>
    private async Task<bool> MapSpecialAsync(Schema schema, JsonElement mapping, CancellationToken cancellation)
    {
        var hasMapped = false;
        foreach (var field in schema.Fields!.Where(it => Find(mapping, it).ValueKind == JsonValueKind.Undefined))
        {
            foreach (var candidate in CandidatesOf(field))
            {
                var added = new JsonObject { ["properties"] = new JsonObject { [field.Name] = candidate } };
                if (!await client.TryPutAsync(_path, added, cancellation))
                    continue;
                hasMapped = true;
                break;
            }
        }
        return hasMapped;
    }

    /// <summary>
    /// OpenSearch's mapping and Elasticsearch's. A flat field counts once however many names its objects have, and
    /// their types cannot conflict. Distances are Euclidean, because a cosine refuses the vector of zeros.
    /// </summary>
    private JsonObject[] CandidatesOf(Field field) => DimensionsOf(field) is { } dimensions ?
    [
        new() { ["type"] = "knn_vector", ["dimension"] = dimensions },
        new() { ["type"] = "dense_vector", ["dims"] = dimensions, ["index"] = true, ["similarity"] = "l2_norm" },
    ]
    : IsJson(field) ? JsonCandidatesOf(field.Name) : [];

    private JsonObject[] JsonCandidatesOf(string column) => JsonMembers.MappingOf(column, context.Config) is { } typed
        ? [typed] : [new() { ["type"] = "flat_object" }, new() { ["type"] = "flattened" }];

    private int? DimensionsOf(Field field) =>
        Vectors.TryGetValue(field.Name, out var dimensions) ? dimensions : SchemaTypes.DimensionsOf(field.Schema);

    private bool IsJson(Field field) =>
        field.Schema.Logical.Kind == LogicalKind.Json && context.Config[SearchProperties.JsonObjects];

    /// <summary>Returns the mapping of the fields that a struct's mapping lacks; null if there are none.</summary>
    private JsonObject? Missing(Schema schema, JsonElement mapping, string[] path, bool mayAdd, List<WholeField> fields)
    {
        var missing = new JsonObject();
        mayAdd &= TakesFields(mapping);
        foreach (var field in schema.Fields!.Where(field => !field.Schema.IsInferred))
        {
            if (path is [] && field.Name == DocumentShape.IdField)
                continue;
            var element = ElementOf(field.Schema);
            var mapped = Find(mapping, field);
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

    private Finding JsonAsText(string field) => new("json_as_text",
        $"index {index} does not map {field} as an object, so it gets that JSON as text",
        "write to a new index that maps it as flattened in Elasticsearch, or as flat_object in OpenSearch")
    { Severity = Severity.Hint };

    private Finding UnsearchableVector(string field) => new("vector_as_numbers",
        $"index {index} maps the vector {field} as plain numbers, which no vector search can use",
        "write to a new index that maps it as dense_vector in Elasticsearch, or as knn_vector in OpenSearch")
    { Severity = Severity.Hint };

    /// <summary>A mapping cannot be widened, so numbers get the widest. Text is mapped as the server would map it.
    /// </summary>
    private JsonObject? MappingOf(Schema schema) => schema.Logical.Kind switch
    {
        LogicalKind.Map => null,
        _ when _hasDocuments && !schema.Logical.KeepsKind => null, // A null shows no type.
        LogicalKind.Integer when _hasDocuments && schema.Type == "int32" => new() { ["type"] = "double" },
        LogicalKind.Boolean => new() { ["type"] = "boolean" },
        LogicalKind.Integer or LogicalKind.Duration => new() { ["type"] = "long" },
        LogicalKind.Float or LogicalKind.Decimal when schema.Type != "string" => new() { ["type"] = "double" },
        LogicalKind.Bytes or LogicalKind.Bits => new() { ["type"] = "binary" },

        // Debezium's IsoDate ends in Z, which the server's format of dates does not take.
        LogicalKind.Date or LogicalKind.Timestamp or LogicalKind.ZonedTimestamp
            when schema.Logical.Subtype != "IsoDate" =>
            new() { ["type"] = "date", ["ignore_malformed"] = _allowed.HasFlag(Loss.Infinity) },
        _ => Text,
    };

    /// <summary>
    /// The stored document keeps every digit. A whole type drops the fraction from all searches, which is refused. A
    /// float is what the server gives every fraction by itself, and only blurs the last digits, which is reported.
    /// </summary>
    private void Compare(DataType from, string type, string[] path, List<WholeField> fields)
    {
        var blursInteger = _hasDocuments && from is { Kind: LogicalKind.Integer, Bits: 64 } && type == "double";
        if (from.Kind is not (LogicalKind.Float or LogicalKind.Decimal) && !blursInteger)
            return;
        if (type is "byte" or "short" or "integer" or "long")
            fields.Add(new WholeField(path, from, new DataType(LogicalKind.Integer) { Label = type }));
        else if ((blursInteger || (type is "float" or "half_float" && from.Bits != 32))
            && !_allowed.HasFlag(Loss.Rounding))
            context.Found?.Invoke(new Finding("mapping_rounds", $"index {index} maps field {string.Join('.', path)} of "
                + $"type {from} as {type}, so searches and aggregations see rounded values",
                $"write to a new index, or add rounding to {Losses.Property}")
            { Severity = Severity.Hint });
    }

    /// <param name="Whole">The fields whose mapping would drop a fraction.</param>
    /// <param name="Objects">The places of the JSON fields that are mapped as objects.</param>
    private sealed record Mapped(List<WholeField> Whole, List<int> Objects);

    private sealed record WholeField(string[] Path, DataType From, DataType To);
}
