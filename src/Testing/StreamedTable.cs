using System.Text.Json.Nodes;
using static Millrace.Testing.TableTopic;

namespace Millrace.Testing;

/// <summary>
/// Publishes a PostgreSQL table's events as <c>millrace stream</c> writes them by default. A row is any object that
/// System.Text.Json writes with a member for each column. Each call is one transaction of the source, and consumers can
/// read its event once the task completes. The test makes one call at a time.
/// <see cref="StreamedTable{TRow}"/> also writes enums, intervals and old rows as a real stream does.
/// </summary>
public sealed class StreamedTable
{
    private readonly TableTopic _topic;

    internal StreamedTable(TableTopic topic) => _topic = topic;

    /// <summary>The headers of the following events, such as traceparent or millrace-context.</summary>
    public Dictionary<string, string> Headers => _topic.Headers;

    /// <summary>Publishes a row of the initial copy.</summary>
    public Task CopyAsync(object row) => PublishAsync(Copied, null, RowJson.Of(row));

    /// <summary>Publishes an insert.</summary>
    public Task InsertAsync(object row) => PublishAsync(Inserted, null, RowJson.Of(row));

    /// <summary>Publishes an update that keeps the key. A changed key is a delete and an insert.</summary>
    /// <param name="row">The whole new row.</param>
    /// <param name="before">The old row under REPLICA IDENTITY FULL. Otherwise the event has only its key.</param>
    public Task UpdateAsync(object row, object? before = null)
    {
        var after = RowJson.Of(row);
        return PublishAsync(Updated, before is null ? KeyOf(after) : RowJson.Of(before), after);
    }

    /// <summary>Publishes a delete and its tombstone.</summary>
    /// <param name="before">The row's key, or the whole row under REPLICA IDENTITY FULL.</param>
    public Task DeleteAsync(object before) => PublishAsync(Deleted, RowJson.Of(before), null);

    private async Task PublishAsync(string operation, JsonObject? before, JsonObject? after) =>
        await _topic.PublishAsync(operation, RowJson.BytesOf(KeyOf(after ?? before!)), before, after, json => json);

    private JsonObject KeyOf(JsonObject row)
    {
        var key = new JsonObject();
        foreach (var column in _topic.Key)
        {
            key[column] = row[column]?.DeepClone()
                ?? throw new ArgumentException($"The row has no value for the key's column {column}.", nameof(row));
        }
        return key;
    }
}
