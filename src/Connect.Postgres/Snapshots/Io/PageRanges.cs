using Millrace.Base;
using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Kinds;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Checks;
using Millrace.Connect.Postgres.Events;
using Millrace.Connect.Postgres.Replication;
using Millrace.Connect.Postgres.Rows;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Sessions.Io;
using Millrace.Connect.Postgres.Tables;

namespace Millrace.Connect.Postgres.Snapshots.Io;

/// <summary>
/// Divides the tables of one database snapshot by their pages, whose rows are published in order. Invariants:
/// 1. Each Kafka transaction holds whole ranges and records what is left for an incremental snapshot. A crash therefore
/// loses at most the ranges in progress, and only rows that change meanwhile are duplicated.
/// 2. A table that cannot be read in ranges is still committed in parts, but restarts from its beginning.
/// </summary>
/// <param name="context">The attempt's tables.</param>
/// <param name="start">The position at which the stream will start; null if there will be no stream.</param>
/// <param name="log">Receives why a table is skipped.</param>
internal sealed class PageRanges(SnapshotContext context, CaptureOffset? start, Action<Notice> log) : RangePlan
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

    private readonly ReplicationConnection?[] _readers =
        new ReplicationConnection?[context.Config[SnapshotProperties.MaxThreads]];

    private readonly List<TableSnapshot> _skipped = [];
    private (int Table, long Ms) _stored = (0, Environment.TickCount64);
    private int _uncommittedRows;

    /// <summary>The last range that has ended, if a position after it is due.</summary>
    private TablePages? _ended;

    /// <summary>The database snapshot, which the caller opens before the plan is used.</summary>
    public SnapshotSource Source { get; } = new(context.Endpoint, context.Config);

    /// <summary>The tables to read.</summary>
    public IReadOnlyList<SnapshotTable> Tables { get; set; } = [];

    /// <summary>
    /// The row state, which receives the rows of the tables that it keeps; null if the stream does not start exactly at
    /// the snapshot.
    /// </summary>
    public RowState? Rows { get; init; }

    /// <summary>Whether a signal asks for it. An unreadable table is then logged and skipped.</summary>
    public bool IsBlocking { get; init; }

    public override bool IsOrdered => true;

    public override long TakenMicros => Source.TakenMicros;

    /// <summary>The position after the snapshot.</summary>
    private LsnPosition End => (start?.Wal ?? new LsnPosition(new Lsn(Source.Position.Lsn))) with
    {
        TransactionId = Source.Position.TransactionId,
        CommitMicros = Source.TakenMicros,
    };

    public override ISourceBlock NewSourceBlock() =>
        WalSourceBlock.Of(context.Config, Source.Position with { LastCommitLsn = End.LastCommit.Value });

    public override async Task<IReadOnlyList<SnapshotRange>> DivideAsync(CancellationToken cancellation)
    {
        var reads = await PlanAsync(cancellation);
        var sizes = await Source.SizesAsync(reads.Select(read => read.Table.Oid), cancellation);
        var ranges = new List<SnapshotRange>();
        foreach (var (index, read) in reads.Index())
        {
            var kept = Tables[index] is { IsKept: true, Select: null } ? await KeptAsync(read, cancellation) : null;
            var size = sizes.GetValueOrDefault(read.Table.Oid);

            // Such a table has too few rows for a record batch and a Kafka transaction of its own.
            var isSmall = read is { Select: null, Table.Kind: 'r' } && size.AllPages <= PagesOfSmallTable;
            ranges.AddRange(RangesOf(read, size.Pages, size.AllPages).Select(
                pages => new TablePages(index, read, pages) { File = size.File, Kept = kept, IsLarge = !isSmall }));
        }
        return ranges;
    }

    public override async Task<ITableReader> ReadAsync(int reader, SnapshotRange range, CancellationToken cancellation)
    {
#pragma warning disable CA2000 // It owns nothing.
        var rows = new PageReader(_readers[reader] ??= await Source.ConnectAsync(cancellation), (TablePages)range);
#pragma warning restore CA2000
        await rows.OpenAsync(Source.Name, cancellation);
        return rows;
    }

    public override void Advance(RowBatch batch)
    {
        var range = (TablePages)batch.Range;
        while (range.KeptRows?.TryDequeue(out var kept) == true)
            Rows!.Put(kept.Key, kept.Row);
        if (batch.Error is { } error)
            Skip(range, error);
        _uncommittedRows = batch.IsEnd ? 0 : _uncommittedRows + batch.Rows;
        if (!batch.IsEnd)
            return;
        range.KeptRows = null;
        if (_ended is null && !IsPositionDue(range))
            return;
        _stored = (range.Index, Environment.TickCount64);
        _ended = range;
    }

    public override CaptureOffset? Checkpoint(SnapshotRange? within)
    {
        if (within is TablePages { IsWhole: true } whole && _uncommittedRows >= MaxUncommittedRows)
        {
            _uncommittedRows = 0;
            return Unfinished(TablesFrom(whole.Index));
        }
        if (within is not null || _ended is not { } range)
            return null;
        _ended = null;
        var rest = TablesFrom(range.Index + 1);
        return Unfinished(range.Pages.End is not { } pages ? rest
            : rest.Prepend(Tables[range.Index].RestAfter(pages, range.File, Source.Oldest)));
    }

    public override CaptureOffset Finish()
    {
        if (start is null && _skipped.Count > 0)
            throw new IOException($"{_skipped[0].Table} was changed while the snapshot was read");
        Rows?.Store();
        return WithLeft([]);
    }

    public override async ValueTask DisposeAsync()
    {
        foreach (var reader in _readers.OfType<ReplicationConnection>())
            await reader.DisposeAsync();
        await Source.DisposeAsync();
    }

    /// <summary>Returns how each table is read, and removes those from <see cref="Tables"/> that cannot be.</summary>
    private async Task<List<TableRead>> PlanAsync(CancellationToken cancellation)
    {
        var reads = await Source.Planner(context.Schemas).PlanAsync(Tables, cancellation);
        var obstacles = ReadFindings.Of(reads, context.Endpoint.User).ToList();
        if (obstacles.Count > 0 && !IsBlocking)
            throw new ConnectorException(obstacles);
        var readable = Tables.Zip(reads).Where(t => !ReadFindings.Of([t.Second], context.Endpoint.User).Any()).ToList();
        foreach (var why in obstacles.Concat(readable.Select(t => ReadFindings.OfOmittedColumns(t.Second)))
            .OfType<Finding>().Select(found => $"{found.Problem}; {found.Cure}"))
            log(why);
        Tables = readable.ConvertAll(t => t.First);
        return readable.ConvertAll(t => t.Second);
    }

    private async Task<KeptTable?> KeptAsync(TableRead read, CancellationToken cancellation)
    {
        if (Rows is null || await Source.ShapeAsync(read.Table.Oid, cancellation) is not { } shape)
            return null;
        return Rows.Table(read.Table.Oid, read.Schema, shape) is { IsCertain: true } kept ? kept : null;
    }

    /// <summary>Splits a table into ranges. TOAST pages count too, because each range is a Kafka transaction.</summary>
    private IEnumerable<PageRange> RangesOf(TableRead read, long pages, long allPages)
    {
        var maxPages = (_readers.Length == 1 ? PagesOfOneReader : PagesPerRange) * pages / Math.Max(allPages, 1);
        return read is { HasPages: true, Table.Kind: 'r' }
            ? PageRange.Cover(pages, (int)Math.Max(maxPages, 1))
            : [new PageRange(0, null)];
    }

    private bool IsPositionDue(TablePages ended) => ended.IsLarge
        || Environment.TickCount64 - _stored.Ms >= MaxUncommittedMs
        || (ended.Index - _stored.Table) >= (Tables.Count - ended.Index) / TablesLeftPerUncommitted;

    private void Skip(TablePages range, UnreadableTableException error)
    {
        log(error.Message);
        var name = range.Table.FullName;
        if (_skipped.All(t => t.Table != name))
            _skipped.Add(new TableSnapshot(name, TableSnapshot.InitialSignal) { Select = range.Read.Select });
    }

    private IEnumerable<TableSnapshot> TablesFrom(int index) => Tables.Skip(index).Select(t => t.RestAfter(0, 0, 0));

    /// <summary>
    /// The position of an unfinished snapshot. Without a stream, an interrupted snapshot starts over.
    /// </summary>
    private CaptureOffset Unfinished(IEnumerable<TableSnapshot> left)
    {
        Rows?.Store();
        return start is not null ? WithLeft(left)
            : new LsnPosition(End.End) { SnapshotCompleted = false }.With(SnapshotQueue.Empty);
    }

    /// <summary>A blocking snapshot may read only some rows, so its rest does not replace a queued read.</summary>
    private CaptureOffset WithLeft(IEnumerable<TableSnapshot> left)
    {
        var queue = start?.Queue ?? SnapshotQueue.Empty;
        TableSnapshot[] rest = [.. _skipped, .. left.ExceptBy(_skipped.Select(t => t.Table), t => t.Table)];
        return End.With(IsBlocking ? queue with { Tables = [.. queue.Tables, .. rest] } : queue.Add(rest));
    }
}
