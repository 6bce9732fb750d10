using System.Threading.Channels;
using Millrace.Base;
using Millrace.Connect.Cdc.Kinds;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Progress;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;

namespace Millrace.Connect.Cdc.Snapshots;

/// <summary>
/// An initial or blocking snapshot: parallel readers read the ranges of one consistent view. Single use; owned by one
/// task. Invariants:
/// 1. Each stored position lists what remains, so incremental snapshots can continue after a crash.
/// 2. No position is stored while a row that it counts as published is still buffered for its marker.
/// </summary>
internal sealed class ViewSnapshot(CaptureContext context, RangePlan plan)
{
    /// <summary>The batches that a reader may have ready before its range's turn.</summary>
    private const int BatchesAhead = 4;

    private readonly int _readers = context.Config[SnapshotProperties.MaxThreads];
    private readonly SnapshotReport _report = context.NewReport();
    private readonly Dictionary<IRuleTable, TableCount> _tables = new(ReferenceEqualityComparer.Instance);
    private readonly SourcePosition _position = new() { CommitMicros = plan.TakenMicros, Snapshot = "true" };
    private readonly ChangePublisher _publisher = context.NewPublisher(plan.NewSourceBlock(), context.Writer);
    private readonly Channel<Work> _work = Channel.CreateUnbounded<Work>();
    private RowBatch? _held;
    private bool _anyPublished;

    /// <summary>Reads the tables. The caller stores the returned position, which ends the last transaction.</summary>
    public async Task<CaptureOffset> RunAsync(CancellationToken cancellation)
    {
        var ranges = await plan.DivideAsync(cancellation);
        foreach (var range in ranges)
        {
            _tables.TryAdd(range.Table, new TableCount());
            _tables[range.Table].Ranges++;
        }

        await _report.StartedAsync([.. _tables.Keys], cancellation);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var reading = Task.WhenAll(Enumerable.Range(0, _readers)
            .Select(number => Task.Run(() => ReadAsync(number, stop.Token), stop.Token)));
        try
        {
            await PublishAsync(ranges, cancellation);
        }
        finally
        {
            await stop.CancelAsync();
            await reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        Invariant.That(_tables.Values.All(table => table.Ranges == 0));
        await ReleaseAsync(isLast: true, cancellation);
        await _report.CompletedAsync(cancellation);
        return plan.Finish();
    }

    private static async ValueTask<RowBatch> NextAsync(ChannelReader<RowBatch> batches, CancellationToken cancellation)
    {
        await batches.WaitToReadAsync(cancellation); // Throws a reader's own error, which ReadAsync would wrap.
        return await batches.ReadAsync(cancellation);
    }

    /// <summary>
    /// Hands out the ranges just ahead of the readers, one more for each that ends. In an ordered plan each range has a
    /// channel of its own; otherwise all share one.
    /// </summary>
    private async Task PublishAsync(IReadOnlyList<SnapshotRange> ranges, CancellationToken cancellation)
    {
        var shared = plan.IsOrdered ? null : Channel.CreateBounded<RowBatch>(_readers + 1);
        var ahead = new Queue<Work>();
        for (var next = 0; next < ranges.Count || ahead.Count > 0;)
        {
            while (ahead.Count <= _readers && next < ranges.Count)
            {
                var work = new Work(ranges[next++], shared ?? Channel.CreateBounded<RowBatch>(BatchesAhead));
                ahead.Enqueue(work);
                _work.Writer.TryWrite(work);
            }

            var (oldest, batches) = ahead.Dequeue();
            if (plan.IsOrdered)
                await StartAsync(oldest.Table, cancellation); // The status names the table while its reader waits.
            RowBatch batch;
            do
            {
                batch = await NextAsync(batches.Reader, cancellation);
                await TakeAsync(batch, cancellation);
            }
            while (!batch.IsEnd);
        }
    }

    /// <summary>Runs one reader. An error is passed to the consumer through the range's channel.</summary>
    private async Task ReadAsync(int number, CancellationToken cancellation)
    {
        var work = await _work.Reader.ReadAsync(cancellation);
        try
        {
            using var reader = new RangeReader(context, plan, number, _position);
            for (; ; work = await _work.Reader.ReadAsync(cancellation))
                await reader.ReadAsync(work.Range, work.Batches.Writer, cancellation);
        }
        catch (Exception e)
        {
            work.Batches.Writer.TryComplete(e);
        }
    }

    private ValueTask StartAsync(IRuleTable table, CancellationToken cancellation)
    {
        if (_tables[table].IsStarted)
            return default;
        _tables[table].IsStarted = true;
        return _report.TableStartedAsync(table, cancellation);
    }

    private async Task TakeAsync(RowBatch batch, CancellationToken cancellation)
    {
        var (range, count) = (batch.Range, _tables[batch.Range.Table]);
        if (batch.Rows > 0)
            await ReleaseAsync(isLast: false, cancellation);
        await StartAsync(range.Table, cancellation);
        if (batch.First is { } first)
            await PublishAsync(batch, first, null, cancellation);
        count.Rows += batch.Rows;
        _report.Rows(batch.Rows);
        _publisher.Count(batch.Rows);
        plan.Advance(batch);
        if (batch.Last is not null)
            _held = batch;
        await context.Writer.WriteAsync(batch.Records, batch.IsEnd ? null : Checkpoint(range), cancellation);
        if (batch.IsEnd && --count.Ranges == 0)
            await _report.TableCompletedAsync(range.Table, count.Rows, cancellation);
    }

    private CaptureOffset? Checkpoint(SnapshotRange? within)
    {
        Invariant.That(_held is null);
        return plan.Checkpoint(within);
    }

    /// <summary>Publishes the last row of the previous range, once it is known whether a row follows it.</summary>
    private async Task ReleaseAsync(bool isLast, CancellationToken cancellation)
    {
        if (_held is not { } held)
            return;
        _held = null;
        var endsTable = _anyPublished && _tables[held.Range.Table].Ranges == 0;
        await PublishAsync(held, held.Last!, isLast ? "last" : endsTable ? "last_in_data_collection" : null,
            cancellation);
        if (!isLast && Checkpoint(null) is { } position)
            await context.Writer.CompleteAsync(position, cancellation);
    }

    private ValueTask PublishAsync(RowBatch batch, RowChange row, string? marker, CancellationToken cancellation)
    {
        var count = _tables[batch.Range.Table];
        marker ??= !_anyPublished ? "first" : !count.HasPublished ? "first_in_data_collection" : "true";
        _anyPublished = count.HasPublished = true;
        return _publisher.PublishUncountedAsync(batch.Schema!, row, _position with { Snapshot = marker }, cancellation);
    }

    private sealed record Work(SnapshotRange Range, Channel<RowBatch> Batches);

    private sealed class TableCount
    {
        /// <summary>The ranges that have not ended.</summary>
        public int Ranges { get; set; }

        public long Rows { get; set; }

        public bool IsStarted { get; set; }

        public bool HasPublished { get; set; }
    }
}
