using System.Threading.Channels;
using Millrace.Connect.Cdc.Kinds;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Config;
using Millrace.Connect.Sources;

namespace Millrace.Connect.Cdc.Snapshots;

/// <summary>
/// One reader of a <see cref="ViewSnapshot"/>: turns ranges of rows into batches of records. A range's first and last
/// row stay rows, because only the consumer knows their source.snapshot markers. Owned by one task.
/// </summary>
internal sealed class RangeReader : IRecordWriter, IDisposable
{
    private readonly ConnectorConfig _config;
    private readonly RangePlan _plan;
    private readonly int _number;
    private readonly SourcePosition _position;
    private readonly ChangePublisher _publisher;
    private readonly RowChange _row = new() { Operation = Operation.Read };
    private readonly RowChange _held = new() { Operation = Operation.Read };
    private TransactionPart _part = new();

    public RangeReader(CaptureContext context, RangePlan plan, int number, SourcePosition position)
    {
        _config = context.Config;
        _plan = plan;
        _number = number;
        _position = position;
        _publisher = context.NewPublisher(plan.NewSourceBlock(), this);
    }

    public async Task ReadAsync(SnapshotRange range, ChannelWriter<RowBatch> batches, CancellationToken cancellation)
    {
        TakePart(range.IsLarge).Dispose();
        try
        {
            await using var reader = await _plan.ReadAsync(_number, range, cancellation);
            await ReadAsync(range, reader, batches, cancellation);
        }
        catch (UnreadableTableException e)
        {
            await batches.WriteAsync(
                new RowBatch(range, null, new TransactionPart()) { Error = e, IsEnd = true }, cancellation);
        }
    }

    public ValueTask WriteAsync(in SourceRecord record, CancellationToken cancellation)
    {
        _part.Add(record);
        return default;
    }

    public void Dispose() => _part.Dispose();

    private async Task ReadAsync(
        SnapshotRange range, ITableReader reader, ChannelWriter<RowBatch> batches, CancellationToken cancellation)
    {
        RowChange? first = null;
        var rows = 0;
        var isFirst = true;
        var isHeld = false;
        while (await reader.ReadAsync(_row.After, cancellation))
        {
            if (isHeld)
                await AddAsync(_held);

            // A row that may be the last is copied, because the next read overwrites it.
            isHeld = !reader.HasNext;
            if (isHeld)
                _held.After.CopyFrom(_row.After);
            else
                await AddAsync(_row);
        }

        await batches.WriteAsync(new RowBatch(range, reader.Schema, TakePart(isLarge: false))
        {
            First = first,
            Last = isHeld ? Copy(_held.After) : null,
            Rows = isHeld ? rows + 1 : rows,
            IsEnd = true,
        }, cancellation);

        async ValueTask AddAsync(RowChange row)
        {
            if (isFirst)
                first = Copy(row.After);
            else
                await _publisher.PublishUncountedAsync(reader.Schema, row, _position, cancellation);
            isFirst = false;
            if (++rows < RowBatch.MaxRows && !_part.IsFull)
                return;
            await batches.WriteAsync(new RowBatch(range, reader.Schema, TakePart(isLarge: true))
            {
                First = first,
                Rows = rows,
                LastKey = range.HasKeyOrder ? reader.KeyOf(row.After) : null,
            }, cancellation);
            first = null;
            rows = 0;
        }
    }

    private static RowChange Copy(Row row)
    {
        var change = new RowChange { Operation = Operation.Read };
        change.After.CopyFrom(row);
        return change;
    }

    private TransactionPart TakePart(bool isLarge)
    {
        var taken = _part;
        _part = isLarge ? NewLargePart() : new TransactionPart();
        return taken;
    }

    /// <summary>Without transforms, the records of a large table are encoded as batches of its topic here.</summary>
    private TransactionPart NewLargePart() =>
        _config[CaptureProperties.Transforms].Count > 0 || JournalProperties.HasJournal(_config.All)
            ? new TransactionPart() : new TransactionPart { Batch = new TopicBatch(_config.Compression()) };
}
