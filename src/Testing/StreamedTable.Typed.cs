using System.Text.Json.Nodes;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;
using Millrace.Schemas.Types;

namespace Millrace.Testing;

/// <summary>
/// Publishes a PostgreSQL table's events as <c>millrace stream</c> writes them by default. Each call is one transaction
/// of the source, and consumers can read its event once the task completes. The test makes one call at a time.
/// </summary>
/// <typeparam name="TRow">A class with a property for each column, such as a generated one.</typeparam>
public sealed class StreamedTable<TRow>
    where TRow : notnull
{
    private readonly Schema _key, _envelope;

    /// <summary>The present rows, by the JSON of their keys.</summary>
    private readonly Dictionary<string, Struct> _rows = [];
    private TableTopic? _forSql;

    internal StreamedTable(TableTopic topic)
    {
        Topic = topic;
        if (topic.Key.FirstOrDefault(column => Row.Schema.IndexOf(column) < 0) is { } missing)
            throw new ArgumentException($"{typeof(TRow).Name} has no property for the key's column {missing}. "
                + $"Its columns are {string.Join(", ", Row.Columns.Select(column => column.Name))}.");
        _key = Schema.Struct("Key", null, [.. Row.Schema.Fields!.Where(field => topic.Key.Contains(field.Name))]);
        _envelope = Schema.Struct("Envelope", null, new("before", Row.Schema), new("after", Row.Schema));
    }

    /// <summary>The headers of the following events, such as traceparent or millrace-context.</summary>
    public Dictionary<string, string> Headers => Topic.Headers;

    /// <summary>
    /// Whether the table has REPLICA IDENTITY FULL, so that an update or a delete has the whole row that the test last
    /// gave for its key. Otherwise the old row has only the key.
    /// </summary>
    public bool HasFullReplicaIdentity { get; set; }

    internal TableTopic Topic { get; }

    internal RowType Row { get; } = new(typeof(TRow));

    /// <summary>Publishes a row of the initial copy.</summary>
    public Task CopyAsync(TRow row) => PublishAsync(TableTopic.Copied, row);

    /// <summary>Publishes an insert.</summary>
    public Task InsertAsync(TRow row) => PublishAsync(TableTopic.Inserted, row);

    /// <summary>Publishes an update that keeps the key. A changed key is a delete and an insert.</summary>
    /// <param name="row">The whole new row.</param>
    public Task UpdateAsync(TRow row) => PublishAsync(TableTopic.Updated, row);

    /// <summary>Publishes a delete and its tombstone.</summary>
    /// <param name="row">Only its key is used.</param>
    public Task DeleteAsync(TRow row) => PublishAsync(TableTopic.Deleted, row);

    /// <summary>
    /// Publishes the present rows and all later events in a second topic, whose name it returns. A stream's events nest
    /// JSON documents, so SQL could not tell a document that is a string from a document's text.
    /// </summary>
    internal async Task<string> FeedSqlAsync()
    {
        _forSql = await Topic.CreateSiblingAsync("millrace-testing");
        foreach (var row in _rows.Values)
            await WriteAsync(_forSql, TableTopic.Copied, null, row);
        return _forSql.Name;
    }

    private static JsonNode? PayloadOf(Struct? row) => JsonNode.Parse(Value.Of(row).ToJson());

    private static Schema WithDocumentsAsText(Schema schema) => schema switch
    {
        { Fields: { } fields } => Schema.Struct(
            schema.Name!, null, [.. fields.Select(field => field with { Schema = WithDocumentsAsText(field.Schema) })]),
        { Items: { } items } => Schema.ArrayOf(WithDocumentsAsText(items)),
        _ => schema.Logical.Kind == LogicalKind.Json ? Schema.String : schema,
    };

    private async Task PublishAsync(string operation, TRow given)
    {
        var row = Row.RowOf(given).Copy();
        var id = System.Text.Encoding.UTF8.GetString(KeyOf(row));
        var before = operation is TableTopic.Copied or TableTopic.Inserted ? null
            : !HasFullReplicaIdentity ? row
            : _rows.GetValueOrDefault(id) ?? throw new InvalidOperationException(
                $"Table {Topic.Name} has no row with the key {id}. Copy or insert that row first.");
        var after = operation == TableTopic.Deleted ? null : row;
        await WriteAsync(Topic, operation, before, after);
        if (_forSql is not null)
            await WriteAsync(_forSql, operation, before, after);
        if (after is null)
            _rows.Remove(id);
        else
            _rows[id] = after;
    }

    private Task WriteAsync(TableTopic topic, string operation, Struct? before, Struct? after)
    {
        var key = KeyOf(after ?? before!);
        var schema = topic == _forSql ? WithDocumentsAsText(_envelope) : _envelope;
        return topic.PublishAsync(operation, key, PayloadOf(before), PayloadOf(after), envelope =>
        {
            var output = new JsonOutput();
            new PlainEvent([]) { ListsOldFields = HasFullReplicaIdentity }.Write(schema, envelope, key, output);
            return output.ToArray();
        });
    }

    private byte[] KeyOf(Struct row)
    {
        if (Topic.Key.FirstOrDefault(column => row[column].IsNull) is { } missing)
            throw new ArgumentException($"The row has no value for the key's column {missing}.", nameof(row));
        var key = Value.Of(new Struct(_key, _key.Fields!.Select(field => row[field.Name]).ToArray()));
        var output = new JsonOutput();
        new PlainEvent([]).WriteKey(_key, key.ToJson(), output);
        return output.ToArray();
    }
}
