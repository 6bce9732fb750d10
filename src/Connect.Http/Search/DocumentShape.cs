using System.Text.Json.Nodes;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Http.Search;

/// <summary>
/// Adapts rows to one index. A date or time stays the event's number where the index maps it as Confluent's sink does,
/// and a field _id, which no document may have, is left out if it is the document's id. Owned by one task.
/// </summary>
internal sealed class DocumentShape(SearchClient client, string index)
{
    public const string IdField = "_id";
    private const int MaxSchemas = 1000;
    private readonly Dictionary<Schema, Schema> _adapted = new(ReferenceEqualityComparer.Instance);
    private bool _writesNumbers;

    /// <summary>An alias may lead to a new index now, which would take the numbers for milliseconds.</summary>
    public void BeginBatch()
    {
        if (_writesNumbers)
            _adapted.Clear();
        _writesNumbers = false;
    }

    /// <exception cref="SinkRecordException">The field _id is not the document's id.</exception>
    public async ValueTask<DocumentChange> AdaptAsync(DocumentChange change, CancellationToken cancellation)
    {
        if (change.Record.Row is not { } row)
            return change;
        if (_adapted.Count >= MaxSchemas)
            _adapted.Clear();
        if (!_adapted.TryGetValue(row.Schema, out var schema))
            _adapted[row.Schema] = schema = await AdaptAsync(row.Schema, cancellation);
        if (ReferenceEquals(schema, row.Schema))
            return change;
        var idAt = row.Schema.IndexOf(IdField);
        if (idAt >= 0 && row.Values[idAt].ToString() != change.Id)
            throw new SinkRecordException("a document cannot have this field unless it equals the record's key; "
                + "rename it with the transform ReplaceField", IdField, change.Record);
        var adapted = new Struct(schema, [.. row.Values.Where((_, at) => at != idAt)]);
        return change with { Record = change.Record with { Row = adapted } };
    }

    private static bool IsCount(Schema schema) =>
        schema.Items is { } items ? IsCount(items) : schema is { Type: "int32" or "int64", Logical.IsTemporal: true };

    private static Schema AsNumber(Schema schema) =>
        schema.Items is { } items ? schema with { Items = AsNumber(items) } : new Schema(schema.Type).AsOptional();

    private static bool TakesNumber(Field field, JsonNode mapping) =>
        IsCount(field.Schema) && mapping["properties"]?[field.Name]?["type"]?.ToString() is var type
        && (type is "integer" or "long"
            || (type == "date" && field.Schema.Logical is { Kind: LogicalKind.Time, IsConnectTime: true }));

    private async Task<Schema> AdaptAsync(Schema schema, CancellationToken cancellation)
    {
        var fields = schema.Fields!;
        var mapping = fields.Any(field => IsCount(field.Schema))
            ? await client.MappingAsync(index, cancellation) : new JsonObject();
        var hasNumbers = fields.Any(field => TakesNumber(field, mapping));
        _writesNumbers |= hasNumbers;
        return !hasNumbers && schema.IndexOf(IdField) < 0 ? schema : schema with
        {
            Fields =
            [
                .. fields.Where(field => field.Name != IdField).Select(
                    field => TakesNumber(field, mapping) ? field with { Schema = AsNumber(field.Schema) } : field),
            ],
        };
    }
}
