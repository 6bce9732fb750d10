using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Threading.Channels;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Progress;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Config;

namespace Millrace.Connect.Cdc.Snapshots;

/// <summary>
/// An initial or blocking snapshot: parallel readers read key ranges of one consistent view. Invariants:
/// 1. Each stored position lists the ranges that remain, so incremental snapshots can continue after a crash.
/// 2. No position is stored while a range without an order is unfinished. These are read first.
/// </summary>
/// <param name="context">The attempt.</param>
/// <param name="view">The view, with as many readers as snapshot.max.threads says.</param>
/// <param name="offset">The position to store with the rows.</param>
internal sealed class ViewSnapshot(CaptureContext context, ISnapshotView view, CaptureOffset offset)
{
    public const string InitialSignal = "initial";
    private const int MinRangeRows = 20_000;

    private readonly int _readers = context.Config[SnapshotProperties.MaxThreads];
    private readonly SnapshotReport _report = new(context.Notifications, context.Progress, context.Source.Log);
    private readonly Dictionary<SourceTable, TableCount> _tables = new(ReferenceEqualityComparer.Instance);
    private readonly SourcePosition _position = new() { CommitMicros = CaptureContext.NowMicros, Snapshot = "true" };

    private readonly ChangePublisher _publisher =
        context.NewPublisher(context.Kind.NewSourceBlock(context.Config, view.Position), context.Writer);

    private ImmutableList<TableSnapshot> _remaining = [];
    private int _unordered;
    private RowBatch? _held;
    private bool _anyPublished;

    /// <summary>Whether a table without a key is skipped if DDL has changed it; otherwise the attempt ends.</summary>
    public bool IsBlocking { get; init; }

    private CaptureOffset Offset => offset with
    {
        Queue = offset.Queue with { Tables = _remaining.AddRange(offset.Queue.Tables) },
    };

    /// <summary>The reads of an initial snapshot, as the properties choose them.</summary>
    public static IEnumerable<(SourceTable, TableSnapshot)> Initial(
        CaptureContext context, IEnumerable<SourceTable> captured) =>
        captured.Where<SourceTable>(SnapshotSelect.Included(context.Config)).Select(table =>
            (table, new TableSnapshot(table.FullName, InitialSignal)
            {
                IsAttach = true,
                Select = SnapshotSelect.Override(context.Config, table, context.Source.Tables.IgnoresCase),
                Filter = context.Kind.SnapshotFilter(context.Config, table),
            }));

    /// <summary>Reads the tables. The caller stores the returned position, which ends the last transaction.</summary>
    public async Task<CaptureOffset> RunAsync(
        IEnumerable<(SourceTable Table, TableSnapshot Read)> reads, CancellationToken cancellation)
    {
        var ranges = new ConcurrentQueue<SnapshotRange>(await PlanAsync(reads, cancellation));
        await _report.StartedAsync([.. _tables.Keys], cancellation);
        var batches = Channel.CreateBounded<RowBatch>(_readers + 1);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var reading = Task.WhenAll(Enumerable.Range(0, _readers)
            .Select(number => Task.Run(() => ReadAsync(number, ranges, batches.Writer, stop.Token), stop.Token)));
        try
        {
            for (var left = _tables.Values.Sum(table => table.Ranges); left > 0;)
            {
                var batch = await NextAsync(batches.Reader, cancellation);
                await TakeAsync(batch, cancellation);
                left -= batch.IsEnd || batch.Error is not null ? 1 : 0;
            }
        }
        finally
        {
            await stop.CancelAsync();
            await reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await ReleaseAsync(null, cancellation);
        await _report.CompletedAsync(cancellation);
        return Offset;
    }

    private static async ValueTask<RowBatch> NextAsync(ChannelReader<RowBatch> batches, CancellationToken cancellation)
    {
        await batches.WaitToReadAsync(cancellation); // Throws a reader's own error, which ReadAsync would wrap.
        return await batches.ReadAsync(cancellation);
    }

    private async Task<List<SnapshotRange>> PlanAsync(
        IEnumerable<(SourceTable Table, TableSnapshot Read)> reads, CancellationToken cancellation)
    {
        var ranges = new List<SnapshotRange>();
        foreach (var (table, whole) in reads)
        {
            var read = whole.Key is not null || whole.Select is not null || table.Key.Count == 0 ? whole
                : whole with { Key = table.Key };
            var parts = (int)Math.Min(_readers == 1 ? 1 : 4 * _readers, (table.Rows ?? 0) / MinRangeRows);
            var bounds = parts > 1 && whole.Key is null && read.Key is not null
                ? await view.SplitAsync(table, parts, cancellation) : [];
            foreach (var bound in bounds)
            {
                ranges.Add(new SnapshotRange(table, read with { Maximum = bound }));
                read = read with { Last = bound };
            }

            ranges.Add(new SnapshotRange(table, read));
            _tables.TryAdd(table, new TableCount());
            _tables[table].Ranges += bounds.Count + 1;
        }

        _remaining = [.. ranges.Where(range => range.IsResumable).Select(range => range.Remaining)];
        _unordered = ranges.Count - _remaining.Count;
        return [.. ranges.OrderBy(range => range.IsResumable)];
    }

    private async Task ReadAsync(int number, ConcurrentQueue<SnapshotRange> ranges, ChannelWriter<RowBatch> batches,
        CancellationToken cancellation)
    {
        try
        {
            using var reader = new RangeReader(context, view, number, batches);
            while (ranges.TryDequeue(out var range))
                await reader.ReadAsync(range, _position, cancellation);
        }
        catch (Exception e)
        {
            batches.TryComplete(e);
        }
    }

    private async Task TakeAsync(RowBatch batch, CancellationToken cancellation)
    {
        var (range, count) = (batch.Range, _tables[batch.Range.Table]);
        if (batch.Rows > 0)
            await ReleaseAsync(batch, cancellation);
        if (!count.IsStarted)
        {
            count.IsStarted = true;
            context.Progress.Estimated(range.Table.FullName, range.Table.Rows);
            await _report.TableStartedAsync(range.Table, cancellation);
        }

        if (batch.First is { } first)
            await PublishAsync(batch, first, null, cancellation);
        count.Rows += batch.Rows;
        _report.Rows(batch.Rows);
        _publisher.Count(batch.Rows);
        Advance(batch);
        _held = batch.Last is null ? _held : batch;
        await context.Writer.WriteAsync(
            batch.Records, _held is null && _unordered == 0 && !batch.IsEnd ? Offset : null, cancellation);
        if ((batch.IsEnd || batch.Error is not null) && --count.Ranges == 0)
            await _report.TableCompletedAsync(range.Table, count.Rows, cancellation);
    }

    /// <summary>Takes a batch's rows out of what remains.</summary>
    private void Advance(RowBatch batch)
    {
        var range = batch.Range;
        if (batch.Error is { } error)
        {
            if (!range.IsResumable && !IsBlocking)
                throw range.Query.Select is null ? new IOException(error.Message, error)
                    : new ConnectorException(error.Problem, error.Remedy, error);
            _report.Skipped(range.IsResumable
                ? $"{error.Problem}; an incremental snapshot reads {range.Table.FullName}" : error.Message);
        }

        if (!range.IsResumable)
            _unordered -= batch.IsEnd || batch.Error is not null ? 1 : 0;
        else if (batch.IsEnd)
            _remaining = _remaining.Remove(range.Remaining, ReferenceEqualityComparer.Instance);
        else if (batch.LastKey is { } key)
            _remaining = _remaining.Replace(range.Remaining, range.Remaining = range.Remaining with { Last = key },
                ReferenceEqualityComparer.Instance);
    }

    /// <summary>Publishes the last row of the previous range, once it is known what follows it.</summary>
    private async Task ReleaseAsync(RowBatch? next, CancellationToken cancellation)
    {
        if (_held is not { } held)
            return;
        _held = null;
        await PublishAsync(held, held.Last!, next is null ? "last" : !_anyPublished ? "first"
            : _tables[held.Range.Table].Ranges == 0 ? "last_in_data_collection" : null, cancellation);
        if (next is not null && _unordered == 0)
            await context.Writer.CompleteAsync(Offset, cancellation);
    }

    private ValueTask PublishAsync(RowBatch batch, RowChange row, string? marker, CancellationToken cancellation)
    {
        var count = _tables[batch.Range.Table];
        marker ??= !_anyPublished ? "first" : !count.HasPublished ? "first_in_data_collection" : "true";
        _anyPublished = count.HasPublished = true;
        return _publisher.PublishUncountedAsync(batch.Schema!, row, _position with { Snapshot = marker }, cancellation);
    }

    private sealed class TableCount
    {
        public int Ranges { get; set; }

        public long Rows { get; set; }

        public bool IsStarted { get; set; }

        public bool HasPublished { get; set; }
    }
}
