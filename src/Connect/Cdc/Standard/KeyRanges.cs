using System.Collections.Immutable;
using Millrace.Base;
using Millrace.Connect.Cdc.Kinds;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Cdc.Snapshots;
using Millrace.Connect.Config;

namespace Millrace.Connect.Cdc.Standard;

/// <summary>
/// Divides a snapshot's tables by their keys. Invariants:
/// 1. Each stored position lists the key ranges that remain.
/// 2. No position is stored while a range without an order is unfinished. These are read first.
/// </summary>
/// <param name="context">The attempt.</param>
/// <param name="view">The view, with as many readers as snapshot.max.threads says.</param>
/// <param name="offset">The position to store with the rows.</param>
/// <param name="reads">The tables, each with the rows to read.</param>
internal sealed class KeyRanges(CaptureContext context, ISnapshotView view, CaptureOffset offset,
    IEnumerable<(SourceTable Table, TableSnapshot Read)> reads) : RangePlan
{
    private const int MinRangeRows = 20_000;

    private readonly int _readers = context.Config[SnapshotProperties.MaxThreads];
    private ImmutableList<TableSnapshot> _remaining = [];
    private int _unordered;

    /// <summary>Whether a table without a key is skipped if DDL has changed it; otherwise the attempt ends.</summary>
    public bool IsBlocking { get; init; }

    /// <summary>What is disposed of with the plan, in this order.</summary>
    public IReadOnlyList<IAsyncDisposable> Owned { get; init; } = [];

    /// <summary>Reads tables from a view that the caller owns. The caller stores the returned position.</summary>
    public static async Task<CaptureOffset> RunAsync(CaptureContext context, ISnapshotView view, CaptureOffset offset,
        IEnumerable<(SourceTable, TableSnapshot)> reads, CancellationToken cancellation)
    {
        await using var plan = new KeyRanges(context, view, offset, reads);
        return await new ViewSnapshot(context, plan).RunAsync(cancellation);
    }

    public override ISourceBlock NewSourceBlock() => context.Kind.NewSourceBlock(context.Config, view.Position);

    public override async Task<IReadOnlyList<SnapshotRange>> DivideAsync(CancellationToken cancellation)
    {
        var ranges = new List<KeyRange>();
        foreach (var (table, whole) in reads)
        {
            var read = whole.Key is not null || whole.Select is not null || table.Key.Count == 0 ? whole
                : whole with { Key = table.Key };
            var parts = (int)Math.Min(_readers == 1 ? 1 : 4 * _readers, (table.Rows ?? 0) / MinRangeRows);
            var bounds = parts > 1 && whole.Key is null && read.Key is not null
                ? await view.SplitAsync(0, table, parts, cancellation) : [];
            foreach (var bound in bounds)
            {
                ranges.Add(new KeyRange(table, read with { Maximum = bound }));
                read = read with { Last = bound };
            }

            ranges.Add(new KeyRange(table, read));
        }

        _remaining = [.. ranges.Where(range => range.HasKeyOrder).Select(range => range.Remaining)];
        _unordered = ranges.Count - _remaining.Count;
        return [.. ranges.OrderBy(range => range.HasKeyOrder)];
    }

    public override Task<ITableReader> ReadAsync(int reader, SnapshotRange range, CancellationToken cancellation) =>
        view.ReadAsync(reader, ((KeyRange)range).Query, cancellation);

    public override void Advance(RowBatch batch)
    {
        var range = (KeyRange)batch.Range;
        if (!range.IsEstimated)
            context.Progress.Estimated(range.Table.FullName, range.Query.Table.Rows);
        range.IsEstimated = true;
        if (batch.Error is { } error)
            Skip(range, error);
        if (!range.HasKeyOrder)
            _unordered -= batch.IsEnd ? 1 : 0;
        else if (batch is { IsEnd: true, Error: null })
            _remaining = _remaining.Remove(range.Remaining, ReferenceEqualityComparer.Instance);
        else if (batch.LastKey is { } key)
            _remaining = _remaining.Replace(range.Remaining, range.Remaining = range.Remaining with { Last = key },
                ReferenceEqualityComparer.Instance);
    }

    public override CaptureOffset? Checkpoint(SnapshotRange? within) => _unordered == 0 ? Finish() : null;

    public override CaptureOffset Finish()
    {
        Invariant.That(_unordered == 0);
        return offset with { Queue = offset.Queue with { Tables = _remaining.AddRange(offset.Queue.Tables) } };
    }

    public override async ValueTask DisposeAsync()
    {
        foreach (var owned in Owned)
            await owned.DisposeAsync();
    }

    private void Skip(KeyRange range, UnreadableTableException error)
    {
        if (!range.HasKeyOrder && !IsBlocking)
            throw range.Query.Select is null ? new IOException(error.Message, error)
                : new ConnectorException(error.Problem, error.Remedy, error);
        var why = range.HasKeyOrder
            ? $"{error.Problem}; an incremental snapshot reads {range.Table.FullName}" : error.Message;
        context.Log(why);
    }

    /// <param name="table">The table.</param>
    /// <param name="remaining">Its bounds, as an incremental snapshot would continue it.</param>
    private sealed class KeyRange(SourceTable table, TableSnapshot remaining) : SnapshotRange(table)
    {
        /// <summary>What is not in the topic yet. Only the consumer of the batches changes it.</summary>
        public TableSnapshot Remaining { get; set; } = remaining;

        public bool IsEstimated { get; set; }

        public TableQuery Query { get; } = new(table)
        {
            OrderBy = remaining.Key ?? [],
            After = remaining.Last,
            UpTo = remaining.Maximum,
            Filter = remaining.Filter,
            Select = remaining.Select,
        };

        public override bool HasKeyOrder => Query.OrderBy.Count > 0;
    }
}
