using System.Security.Cryptography;
using Millrace.Client;
using Millrace.Connect.ClickHouse.Config;
using Millrace.Connect.ClickHouse.Sessions;
using Millrace.Connect.ClickHouse.Tables;
using Millrace.Connect.ClickHouse.Writing;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Data;

namespace Millrace.Connect.ClickHouse;

/// <summary>
/// Appends each record's value as a row. With exactlyOnce it stores a range of offsets and a token before each insert.
/// Whichever task finds that range pending sends the same records with the same token, which ClickHouse takes once.
/// </summary>
internal sealed class AppendTask(Session session, SinkContext context) : ISinkTask
{
    private readonly TableDdl _ddl = new(session, context.Found);
    private readonly OffsetTable? _offsets = context.Config[ClickHouseProperties.ExactlyOnce] ? new(session) : null;
    private readonly InsertPace _pace = new(context.Config[ClickHouseProperties.InsertIntervalMs]);

    /// <summary>The records of pending ranges that have come again so far, by their offsets.</summary>
    private readonly Dictionary<TopicPartition, SortedList<long, SinkRecord>> _repeated = [];

    public IOriginStore? Origins => _offsets;

    public SinkTargetName TargetOf(string topic, Struct? source) => session.Settings.TargetOf(topic);

    public async Task<IReadOnlyDictionary<TopicPartition, long>> StoredOffsetsAsync(CancellationToken cancellation) =>
        _offsets is null ? new Dictionary<TopicPartition, long>()
            : await _offsets.ReadAsync(context.Partitions, cancellation);

    public Task SetOffsetsAsync(IReadOnlyDictionary<TopicPartition, long?> offsets, CancellationToken cancellation) =>
        _offsets?.SetAsync(offsets, cancellation) ?? Task.CompletedTask;

    public async Task WriteAsync(SinkBatch batch, CancellationToken cancellation)
    {
        var records = batch.Records.Where(record => !record.IsTombstone && record.Kind != ChangeKind.Skip).ToList();
        await _pace.BeforeWriteAsync(records.Count, cancellation);
        if (_offsets is null || batch.IsReplay)
        {
            // Without a token, a table that deduplicates would take equal rows of other records for a retry.
            foreach (var inserts in await EncodeAsync(records, cancellation))
                await inserts.SendAsync(text => records[0].Id + HashOf(text), cancellation);
            return;
        }
        var byPartition = records.ToLookup(record => record.Partition);
        foreach (var range in batch.Ranges)
            await WriteOnceAsync(_offsets, range, [.. byPartition[range.Partition]], cancellation);
    }

    public Task<IReadOnlyDictionary<TopicPartition, long>?> FlushAsync(bool isFinal, CancellationToken cancellation)
    {
        _pace.Flushed();
        return Task.FromResult<IReadOnlyDictionary<TopicPartition, long>?>(null);
    }

    public ValueTask DisposeAsync()
    {
        session.Dispose();
        return ValueTask.CompletedTask;
    }

    private static string HashOf(ArraySegment<byte> text) => Convert.ToHexString(SHA256.HashData(text));

    private static Struct RowOf(SinkRecord record) => AppendedValues.ForColumns(record).Struct
        ?? throw new SinkRecordException("the value is not a struct or a JSON object", null, record)
        {
            Remedy = "read JSON with JsonConverter, or use the transform HoistField$Value,",
        };

    private static async Task CompleteAsync(
        OffsetTable offsets, PartitionState pending, List<Inserts> tables, CancellationToken cancellation)
    {
        var sent = 0;
        try
        {
            foreach (var inserts in tables)
                await inserts.SendAsync(_ => $"{pending.Text}-{sent++}", cancellation);
        }
        catch (SinkRecordException e)
        {
            throw new ConnectorException(
                $"offsets {pending.Next} to {pending.Pending - 1} of topic {pending.Topic}, partition "
                + $"{pending.Partition} were refused, and exactlyOnce cannot split them. {e.Message}",
                "change the table so that it takes the rows, or move the connector's offset", e);
        }
        await offsets.WriteAsync([pending with { Next = pending.Pending, Pending = null }], cancellation);
    }

    private async Task WriteOnceAsync(
        OffsetTable offsets, SinkRange range, List<SinkRecord> records, CancellationToken cancellation)
    {
        var id = range.Partition;
        if (offsets[id].Pending is { } end)
        {
            // A record that was refused the first time must be refused before it is kept.
            var repeated = records.FindAll(record => record.Offset < end);
            await EncodeAsync(repeated, cancellation);
            _repeated.TryAdd(id, []);
            repeated.ForEach(record => _repeated[id][record.Offset] = record.Copy());
            if (range.To < end)
                return;
            var same = await EncodeAsync(_repeated[id].Values, cancellation);
            await CompleteAsync(offsets, offsets[id], same, cancellation);
            _repeated.Remove(id);
        }
        var next = Math.Max(offsets[id].Next ?? 0, range.From);
        if (range.To <= next)
            return;
        var tables = await EncodeAsync(records.Where(record => record.Offset >= next), cancellation);
        await offsets.ClaimAsync(
            offsets[id] with { Next = next, Pending = range.To, Text = $"{Guid.NewGuid()}" }, cancellation);
        await CompleteAsync(offsets, offsets[id], tables, cancellation);
    }

    private async Task<List<Inserts>> EncodeAsync(IEnumerable<SinkRecord> records, CancellationToken cancellation)
    {
        var tables = new List<Inserts>();
        foreach (var ofTable in records.GroupBy(record => session.Settings.TableOf(record.Topic)))
        {
            var columns = SourceColumn.AllOf([.. ofTable], RowOf, []);
            var table = await _ddl.PrepareAsync(ofTable.Key, columns, [], cancellation);
            if (_offsets is not null && table.IgnoresTokens)
                throw new ConnectorException($"table {table.Name} does not deduplicate inserts, as exactlyOnce needs",
                    "use a MergeTree that is replicated, or has the setting non_replicated_deduplication_window");
            var encoder = new RowEncoder(table, [], session.Settings);
            var cells = encoder.NewCells();
            tables.Add(new Inserts(session, table));
            foreach (var record in ofTable)
            {
                encoder.Clear();
                encoder.Encode(record, RowOf(record), null, cells);
                tables[^1].Add(cells);
            }
        }
        return tables;
    }
}
