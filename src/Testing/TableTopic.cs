using System.Text;
using System.Text.Json.Nodes;
using Millrace.Protocol.Records;

namespace Millrace.Testing;

/// <summary>The topic of a streamed table. It gives each event its envelope, as one transaction of the source.
/// </summary>
internal sealed class TableTopic
{
    public const string Copied = "r", Inserted = "c", Updated = "u", Deleted = "d";

    private readonly MillraceBroker _broker;
    private readonly TimeProvider _time;

    /// <summary>Counts the transactions, and serves as their id and their LSN.</summary>
    private long _position;

    public TableTopic(MillraceBroker broker, TimeProvider time, string topic, string[] key)
    {
        if (topic.Split('.') is not [var stream, var schema, var table])
            throw new ArgumentException("A table's topic must have the form NAME.SCHEMA.TABLE.", nameof(topic));
        if (key.Length == 0)
            throw new ArgumentException("Name the columns of the table's primary key.", nameof(key));
        _broker = broker;
        _time = time;
        Name = topic;
        Names = (stream, schema, table);
        Key = key;
    }

    public string Name { get; }

    public (string Stream, string Schema, string Table) Names { get; }

    /// <summary>The database's name, which is also its capture's.</summary>
    public string Database { get => field ?? Names.Stream; init; }

    public IReadOnlyList<string> Key { get; }

    public Dictionary<string, string> Headers { get; } = [];

    /// <summary>Creates the same table's topic in another stream.</summary>
    public async Task<TableTopic> CreateSiblingAsync(string stream)
    {
        var sibling = new TableTopic(_broker, _time, $"{stream}.{Names.Schema}.{Names.Table}", [.. Key]);
        await _broker.CreateTopicAsync(sibling.Name);
        return sibling;
    }

    /// <param name="finish">Turns the envelope's JSON into the record's value.</param>
    public async Task PublishAsync(
        string operation, byte[] key, JsonNode? before, JsonNode? after, Func<byte[], byte[]> finish)
    {
        var nowMs = _time.GetUtcNow().ToUnixTimeMilliseconds();
        var headers = Headers.Select(it => new KeyValuePair<string, byte[]?>(it.Key, Encoding.UTF8.GetBytes(it.Value)))
            .ToList();
        _position++;
        var envelope = new JsonObject
        {
            ["before"] = before,
            ["after"] = after,
            ["source"] = SourceBlock(operation, nowMs),
            ["transaction"] = operation == Copied ? null : TransactionBlock(),
            ["op"] = operation,
            ["ts_ms"] = nowMs,
            ["ts_us"] = nowMs * 1000,
            ["ts_ns"] = nowMs * 1_000_000,
        };
        using var batch = new RecordBatchBuilder();
        batch.AppendNullable(nowMs, key, finish(RowJson.BytesOf(envelope)), headers);
        if (operation == Deleted)
            batch.AppendNullable(nowMs, key, null, headers);
        await _broker.AppendAsync(Name, batch.BuildMemory());
    }

    private JsonObject SourceBlock(string operation, long nowMs) => new()
    {
        ["version"] = typeof(StreamedTable).Assembly.GetName().Version?.ToString(3),
        ["connector"] = "postgresql",
        ["name"] = Database,
        ["ts_ms"] = nowMs,
        ["snapshot"] = operation == Copied ? "true" : null,
        ["db"] = Database,
        ["sequence"] = $"[\"{_position - 1}\",\"{_position}\"]",
        ["ts_us"] = nowMs * 1000,
        ["ts_ns"] = nowMs * 1_000_000,
        ["schema"] = Names.Schema,
        ["table"] = Names.Table,
        ["txId"] = _position,
        ["lsn"] = _position,
        ["xmin"] = null,
        ["origin"] = null,
        ["origin_lsn"] = null,
    };

    private JsonObject TransactionBlock() => new()
    {
        ["id"] = $"{_position}:{_position}",
        ["total_order"] = 1,
        ["data_collection_order"] = 1,
    };
}
