using System.Threading.Channels;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Config;
using Millrace.Connect.Sources;

namespace Millrace.Connect.Cdc.Snapshots;

/// <summary>
/// One reader of a <see cref="ViewSnapshot"/>: turns ranges of rows into batches of records. A range's first and last
/// row stay rows, because only the consumer knows their source.snapshot markers. Owned by one task.
/// </summary>
internal sealed class RangeReader : IRecordWriter, IDisposable
{
    private readonly CaptureContext _context;
    private readonly ISnapshotView _view;
    private readonly int _number;
    private readonly ChannelWriter<RowBatch> _batches;
    private readonly ChangePublisher _publisher;
    private readonly RowChange _held = new() { Operation = Operation.Read };
    private readonly Row _row = new();
    private TransactionPart _part = new();

    public RangeReader(CaptureContext context, ISnapshotView view, int number, ChannelWriter<RowBatch> batches)
    {
        (_context, _view, _number, _batches) = (context, view, number, batches);
        _publisher = context.NewPublisher(context.Kind.NewSourceBlock(context.Config, view.Position), this);
    }

    public async Task ReadAsync(SnapshotRange range, SourcePosition position, CancellationToken cancellation)
    {
        try
        {
            await using var reader = await _view.ReadAsync(_number, range.Query, cancellation);
            await ReadAsync(range, reader, position, cancellation);
        }
        catch (UnreadableTableException e)
        {
            TakePart(isLarge: false).Dispose();
            await _batches.WriteAsync(new RowBatch(range, null, new TransactionPart()) { Error = e }, cancellation);
        }
    }

    public ValueTask WriteAsync(in SourceRecord record, CancellationToken cancellation)
    {
        _part.Add(record);
        return default;
    }

    public void Dispose() => _part.Dispose();

    private async Task ReadAsync(
        SnapshotRange range, ITableReader reader, SourcePosition position, CancellationToken cancellation)
    {
        RowChange? first = null;
        var (read, rows) = (0L, 0);
        while (await reader.ReadAsync(_row, cancellation))
        {
            if (++read == 2)
                first = Copy(_held.After);
            else if (read > 2)
                await _publisher.PublishUncountedAsync(reader.Schema, _held, position, cancellation);
            if (read > 1 && (++rows >= RowBatch.MaxRows || _part.IsFull))
            {
                await _batches.WriteAsync(new RowBatch(range, reader.Schema, TakePart(isLarge: true))
                {
                    First = first,
                    Rows = rows,
                    LastKey = range.IsResumable ? reader.KeyOf(_held.After) : null,
                }, cancellation);
                (first, rows) = (null, 0);
            }

            _held.After.CopyFrom(_row);
        }

        await _batches.WriteAsync(new RowBatch(range, reader.Schema, TakePart(isLarge: false))
        {
            First = first,
            Last = read == 0 ? null : Copy(_held.After),
            Rows = read == 0 ? 0 : rows + 1,
            IsEnd = true,
        }, cancellation);
    }

    private static RowChange Copy(Row row)
    {
        var change = new RowChange { Operation = Operation.Read };
        change.After.CopyFrom(row);
        return change;
    }

    /// <summary>Without transforms, the records of a large table are encoded as batches of its topic here.</summary>
    private TransactionPart TakePart(bool isLarge)
    {
        var taken = _part;
        _part = !isLarge ? new TransactionPart() : _context.Config[CaptureProperties.Transforms].Count > 0
            ? new TransactionPart(1 << 20)
            : new TransactionPart { Batch = new TopicBatch(_context.Config.Compression()) };
        return taken;
    }
}

/// <summary>A part of a table that one reader reads.</summary>
/// <param name="table">The table.</param>
/// <param name="remaining">Its bounds, as an incremental snapshot would continue it.</param>
internal sealed class SnapshotRange(SourceTable table, TableSnapshot remaining)
{
    public SourceTable Table => table;

    /// <summary>What is not in the topic yet. Only the consumer of the batches changes it.</summary>
    public TableSnapshot Remaining { get; set; } = remaining;

    public TableQuery Query { get; } = new(table)
    {
        OrderBy = remaining.Key ?? [],
        After = remaining.Last,
        UpTo = remaining.Maximum,
        Filter = remaining.Filter,
        Select = remaining.Select,
    };

    /// <summary>Whether the rows come in the order of a key, so that the last key says what remains.</summary>
    public bool IsResumable => Query.OrderBy.Count > 0;
}

/// <summary>Consecutive rows of a range: perhaps its first row, then records, then perhaps its last row.</summary>
internal sealed record RowBatch(SnapshotRange Range, TableSchema? Schema, TransactionPart Records)
{
    public const int MaxRows = 2000;

    public RowChange? First { get; init; }

    public RowChange? Last { get; init; }

    public int Rows { get; init; }

    public IReadOnlyList<string>? LastKey { get; init; }

    public bool IsEnd { get; init; }

    /// <summary>Why the rest of the range cannot be read.</summary>
    public UnreadableTableException? Error { get; init; }
}
