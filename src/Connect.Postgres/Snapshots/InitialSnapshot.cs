using System.Threading.Channels;
using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Progress;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Checks;
using Millrace.Connect.Postgres.Events;
using Millrace.Connect.Postgres.Replication;
using Millrace.Connect.Postgres.Rows;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Snapshots.Io;
using Millrace.Connect.Postgres.Tables;
using Millrace.Connect.Sources;

namespace Millrace.Connect.Postgres.Snapshots;

/// <summary>
/// Reads tables as of one database snapshot with parallel readers, and publishes their rows in order. Single use; owned
/// by one task.
/// Invariant: each Kafka transaction holds whole ranges and records what is left for an incremental snapshot. A crash
/// therefore loses at most the ranges in progress, and only rows that change meanwhile are duplicated. A table that
/// cannot be read in ranges is still committed in parts, but restarts from its beginning.
/// </summary>
internal sealed class InitialSnapshot(SnapshotContext context, SnapshotSource source)
{
    private const int PagesPerRange = 512;
    private const int PagesOfSmallTable = 16;

    /// <summary>
    /// The range size for a single reader. Parallel readers use smaller ranges, because a reader can buffer little
    /// ahead of its turn.
    /// </summary>
    private const int PagesOfOneReader = 4096;

    private const int MaxUncommittedRows = 50_000;

    /// <summary>A stored position lists all tables that are left, so one after each table would cost quadratic time.
    /// Small tables share a Kafka transaction until it has one table for this many that are left.</summary>
    private const int TablesLeftPerUncommitted = 32;

    private const long MaxUncommittedMs = 1000;
    private readonly TransactionWriter _writer = context.Writer;
    private readonly SnapshotReport _report = context.Report;
    private readonly PostgresPublisher _publisher = context.Encode(context.Writer);
    private readonly int _readers = context.Config[SnapshotProperties.MaxThreads];
    private readonly Channel<SnapshotRange> _work = Channel.CreateUnbounded<SnapshotRange>();
    private readonly RowChange _row = new() { Operation = Operation.Read };
    private readonly List<TableSnapshot> _skipped = [];
    private Func<SourceOffset>? _ended;
    private (int Table, long Ms) _stored = (0, Environment.TickCount64);
    private (SnapshotRange Range, byte[] Row, bool IsFirst)? _held;
    private bool _anyPublished;
    private bool _isTableBegun;

    /// <summary>
    /// The row state, which receives the rows of the tables that it keeps; null if the stream does not start exactly at
    /// the snapshot.
    /// </summary>
    public RowState? Rows { get; init; }

    /// <summary>Whether an unreadable table is logged and skipped instead of failing the connector.</summary>
    public bool SkipsUnreadable { get; init; }

    /// <summary>Publishes every row, and with the last of them the position after the snapshot.</summary>
    /// <param name="tables">The tables to read.</param>
    /// <param name="start">The position at which the stream will start; null if there will be no stream.</param>
    /// <param name="cancellation">Cancels the snapshot.</param>
    public async Task<SourceOffset> RunAsync(
        IReadOnlyList<SnapshotTable> tables, SourceOffset? start, CancellationToken cancellation)
    {
        var end = (start ?? new SourceOffset(new Lsn(source.Position.Lsn), default, 0, 0)) with
        {
            TransactionId = source.Position.TransactionId,
            CommitMicros = source.TakenMicros,
        };
        source.Follows(end.LastCommit);
        _publisher.At = source.Position;
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var readers = Task.WhenAll(Enumerable.Range(0, _readers)
            .Select(_ => Task.Run(() => ReadAsync(stop.Token), CancellationToken.None)));
        try
        {
            (tables, var reads) = await PlanAsync(tables, cancellation);
            await _report.StartedAsync([.. tables.Select(t => t.Table)], cancellation);
            await PublishAsync(tables, reads, start is null ? null : end, stop.Token);
            await ReleaseAsync(null, cancellation);
            await _report.CompletedAsync(cancellation);
        }
        finally
        {
            await stop.CancelAsync();
            await readers.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        if (start is null && _skipped.Count > 0)
            throw new IOException($"{_skipped[0].Table} was changed while the snapshot was read");
        Rows?.Store();
        end = WithLeft(end, []);
        await _writer.CommitAsync(end, cancellation);
        return end;
    }

    private async Task<(List<SnapshotTable>, List<TableRead>)> PlanAsync(
        IReadOnlyList<SnapshotTable> tables, CancellationToken cancellation)
    {
        var reads = await source.Planner(context.Schemas).PlanAsync(tables, cancellation);
        var obstacles = ReadFindings.Of(reads, context.Endpoint.User).ToList();
        if (obstacles.Count > 0 && !SkipsUnreadable)
            throw new ConnectorException(obstacles);
        var readable = tables.Zip(reads).Where(t => !ReadFindings.Of([t.Second], context.Endpoint.User).Any()).ToList();
        foreach (var found in obstacles.Concat(
            readable.Select(t => ReadFindings.OfOmittedColumns(t.Second)).OfType<Finding>()))
            _report.Skipped($"{found.Problem}; {found.Cure}");
        return (readable.ConvertAll(t => t.First), readable.ConvertAll(t => t.Second));
    }

    /// <summary>Publishes the ranges in order, creating them only just ahead of the readers.</summary>
    private async Task PublishAsync(
        IReadOnlyList<SnapshotTable> tables, List<TableRead> reads, SourceOffset? end, CancellationToken cancellation)
    {
        var sizes = await source.SizesAsync(tables.Select(t => t.Table.Oid), cancellation);
        var shapes = new Dictionary<uint, TableShape>();
        foreach (var table in tables.Where(t => Rows is not null && t is { IsKept: true, Select: null }))
        {
            if (await source.ShapeAsync(table.Table.Oid, cancellation) is { } shape)
                shapes[table.Table.Oid] = shape;
        }
        using var ranges = reads.SelectMany((read, index) =>
        {
            var kept = shapes.TryGetValue(read.Table.Oid, out var shape)
                ? Rows!.Table(read.Table.Oid, read.Schema, shape) : null;
            var size = sizes.GetValueOrDefault(read.Table.Oid);
            return RangesOf(read, size).Select(pages => new SnapshotRange(index, read, pages)
            {
                Kept = kept is { IsCertain: true } ? kept : null,
                IsSmall = read is { Select: null, Table.Kind: 'r' } && size.AllPages <= PagesOfSmallTable,
            });
        }).GetEnumerator();
        var ahead = new Queue<SnapshotRange>();
        while (true)
        {
            for (; ahead.Count <= _readers && ranges.MoveNext(); ahead.Enqueue(ranges.Current))
                _work.Writer.TryWrite(ranges.Current);
            if (!ahead.TryDequeue(out var range))
                return;
            var rest = tables.Skip(range.Index + 1).Select(t => t.RestAfter(0, 0, 0));
            if (range.Pages.First == 0)
            {
                _isTableBegun = false;
                await _report.TableStartedAsync(range.Table, cancellation);
            }
            await PublishAsync(
                range, () => Unfinished(end, [tables[range.Index].RestAfter(0, 0, 0), .. rest]), cancellation);
            if (!range.IsSmall || Environment.TickCount64 - _stored.Ms >= MaxUncommittedMs
                || (range.Index - _stored.Table) >= (tables.Count - range.Index) / TablesLeftPerUncommitted
                || _ended is not null)
            {
                _stored = (range.Index, Environment.TickCount64);
                _ended = () => Unfinished(end, range.Pages.End is not { } pages ? [.. rest]
                    : [tables[range.Index].RestAfter(pages, sizes[range.Table.Oid].File, source.Oldest), .. rest]);
            }
            if (range.Pages.End is null)
                await _report.TableCompletedAsync(range.Table, cancellation);
        }
    }

    /// <summary>Splits a table into ranges. TOAST pages count too, because each range is a Kafka transaction.</summary>
    private IEnumerable<PageRange> RangesOf(TableRead read, (long Pages, long AllPages, uint File) size)
    {
        var maxPages = (_readers == 1 ? PagesOfOneReader : PagesPerRange) * size.Pages / Math.Max(size.AllPages, 1);
        return read is { HasPages: true, Table.Kind: 'r' }
            ? PageRange.Cover(size.Pages, (int)Math.Max(maxPages, 1))
            : [new PageRange(0, null)];
    }

    /// <summary>
    /// The position of an unfinished snapshot. Without a stream, an interrupted snapshot starts over.
    /// </summary>
    private SourceOffset Unfinished(SourceOffset? end, IReadOnlyList<TableSnapshot> left) => end is not null
        ? WithLeft(end, left)
        : new SourceOffset(new Lsn(source.Position.Lsn), default, 0, 0) { SnapshotCompleted = false };

    private SourceOffset WithLeft(SourceOffset end, IReadOnlyList<TableSnapshot> left)
    {
        var queue = SnapshotQueue.FromJson(end.IncrementalSnapshot)
            .Add([.. _skipped, .. left.ExceptBy(_skipped.Select(t => t.Table), t => t.Table)]);
        return end with { IncrementalSnapshot = queue.Tables.Count == 0 ? end.IncrementalSnapshot : queue.ToJson() };
    }

    /// <summary>Runs one reader. An error is passed to the range's consumer through its channel.</summary>
    private async Task ReadAsync(CancellationToken cancellation)
    {
        RangeReader? reader = null;
        await foreach (var range in _work.Reader.ReadAllAsync(cancellation))
        {
            try
            {
                reader ??= new RangeReader(await source.ConnectAsync(cancellation), source, context);
                await reader.ReadAsync(range, cancellation);
                range.Rows.Writer.Complete();
            }
            catch (Exception e)
            {
                range.Rows.Writer.Complete(e);
                if (e is UnreadableTableException)
                    continue;
                break;
            }
        }
        if (reader is not null)
            await reader.DisposeAsync();
    }

    private async Task PublishAsync(SnapshotRange range, Func<SourceOffset> unfinished, CancellationToken cancellation)
    {
        var uncommitted = 0;
        try
        {
            await foreach (var rows in range.Rows.Reader.ReadAllAsync(cancellation))
            {
                if (rows.First is not null)
                    await HoldAsync(range, rows.First, cancellation);
                var count = rows.Records.Count;
                if (count > 0)
                    await ReleaseAsync(range, cancellation);
                foreach (var (key, row) in rows.Kept)
                    Rows!.Put(key, row);
                await _writer.WriteAsync(rows.Records, cancellation);
                _report.Rows(count);
                if (rows.Last is not null)
                    await HoldAsync(range, rows.Last, cancellation);
                uncommitted += count;
                if (uncommitted < MaxUncommittedRows || !range.IsWhole)
                    continue;
                await _writer.CompleteAsync(unfinished(), cancellation); // A table that can't be read in ranges.
                uncommitted = 0;
            }
        }
        catch (UnreadableTableException e)
        {
            _report.Skipped(e.Message);
            if (_skipped.All(t => t.Table != range.Table.FullName))
                _skipped.Add(new TableSnapshot(range.Table.FullName, "initial") { Select = range.Read.Select });
        }
    }

    private async ValueTask HoldAsync(SnapshotRange range, byte[] row, CancellationToken cancellation)
    {
        await ReleaseAsync(range, cancellation);
        _held = (range, row, !_isTableBegun);
        _isTableBegun = true;
        _report.Rows(1);
    }

    /// <summary>
    /// Publishes the buffered row, whose source.snapshot marker depends on the row after it, and ends the Kafka
    /// transaction if the row ended a range.
    /// </summary>
    private async ValueTask ReleaseAsync(SnapshotRange? next, CancellationToken cancellation)
    {
        if (_held is var (range, row, isFirst))
        {
            var position = new SourcePosition { CommitMicros = source.TakenMicros };
            position.Snapshot = next is null ? "last" : !_anyPublished ? "first"
                : next.Index != range.Index ? "last_in_data_collection" : isFirst ? "first_in_data_collection" : "true";
            (_held, _anyPublished) = (null, true);
            CopyText.Parse(row, _row.After);
            if (range.Kept is { } kept)
                Rows!.Put(kept, _row.After);
            await _publisher.PublishAsync(range.Read.Schema, _row, position, cancellation);
        }
        if (_ended is not null && next is not null)
        {
            Rows?.Store();
            await _writer.CompleteAsync(_ended(), cancellation);
        }
        _ended = null;
    }
}
