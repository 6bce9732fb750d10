using Millrace.Base;
using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Config;
using Millrace.Connect.SqlServer.Catalog;
using Millrace.Connect.SqlServer.Config;
using Millrace.Connect.SqlServer.Driver;

namespace Millrace.Connect.SqlServer.Reading;

/// <summary>
/// Polls the change tables and merges them in commit order. Owned by one task. Invariants:
/// 1. A round reads the end of the log first and the catalog second, so the catalog has every instance that it needs.
/// 2. The cleanup job raises an instance's start before it deletes, so a page is whole if the start, read after it,
///    has not passed the page's beginning.
/// 3. The position moves to the end of a round only when every page of that round is read, and never backwards.
/// </summary>
internal sealed class ChangeStream(
    SourceContext context, Session session, IReadOnlyList<DatabaseCatalog> catalogs, StreamStart start)
{
    private const int RowsInMemory = 20_000;
    private const int ProbesPerQuery = 200;
    private const int MaxRememberedDeletes = 100_000;

    private readonly InstanceSchemas _schemas = new(context);
    private readonly IReadOnlyList<string> _databases = context.Config[SqlServerProperties.Databases];
    private readonly RowChange _change = new();
    private readonly HashSet<UInt128> _deletes = [];
    private readonly Dictionary<DatabaseCatalog, IReadOnlyList<CaptureInstance>> _instances = [];
    private SqlServerPosition _position = (SqlServerPosition)start.Position;
    private (Lsn Change, long Serial) _skipped;
    private bool _hasPassedPartial;
    private Coverage _coverage = start.State is null ? Coverage.Empty : Coverage.Parse(start.State);

    /// <summary>The gaps that the stream would meet now.</summary>
    public async Task<IReadOnlyList<LogGap>> GapsAsync(CancellationToken cancellation)
    {
        var gaps = new List<LogGap>();
        foreach (var catalog in catalogs)
        {
            var gap = (await PlanAsync(catalog, await LogAsync(catalog, cancellation), cancellation)).Gap;
            var isPositionLost = gap is { Tables: null };
            if (!isPositionLost && _position.Marks.TryGetValue(catalog.Name, out var mark)
                && await catalog.LacksAsync(mark, cancellation))
                gap = new LogGap("history_changed", $"{catalog.Name} lacks the commit {mark.Commit} of {mark.Time}: "
                    + "it was restored from a disk snapshot or a backup, so the topics differ from its tables");
            if (gap is null)
                continue;
            gaps.Add(gap);
            _coverage = (Coverage?)gap.State ?? _coverage;
        }

        return gaps;
    }

    public async Task RunAsync(IChangeOutput output, CancellationToken cancellation)
    {
        await output.AdvanceAsync(_position, cancellation);
        for (var interval =
            context.Config[SqlServerProperties.PollIntervalMs]; ; await Task.Delay(interval, cancellation))
        {
            foreach (var catalog in catalogs)
                await PollAsync(catalog, output, cancellation);
        }
    }

    public static async Task<LogRange> LogAsync(DatabaseCatalog catalog, CancellationToken cancellation) =>
        await catalog.LogAsync(cancellation) ?? throw new IOException($"the capture job of {catalog.Name} has not run");

    private string? KeyOf(DatabaseCatalog catalog) => catalog == catalogs[0] ? null : catalog.Name;

    private async Task PollAsync(DatabaseCatalog catalog, IChangeOutput output, CancellationToken cancellation)
    {
        var log = await LogAsync(catalog, cancellation);
        context.Findings.Replace(finding => CaptureJob.IsOf(finding, catalog),
            await CaptureJob.CheckAsync(catalog, log, cancellation), context.Log);
        var plan = await PlanAsync(catalog, log, cancellation);
        context.Findings.Replace(
            finding => HiddenTables.IsOf(finding, catalog), HiddenTables.Findings(catalog), context.Log);
        if (plan.Gap is { } gap)
            throw new LogGapException(gap);
        _position = _position.Marked(catalog.Name, log);
        if (!ReferenceEquals(_instances.GetValueOrDefault(catalog), plan.All))
        {
            _instances[catalog] = plan.All;
            await FollowAsync(catalog, plan, log, output, cancellation);
        }

        if (plan.Needed > log.Last)
            return;
        if (JournalProperties.HasJournal(context.Config.All))
            await OrderCopiesAsync(plan, log, output, cancellation);
        var cursors = plan.Captured.Select(instance => (instance, From: Max(plan.Needed, instance.Start),
                To: instance.End is { } end && end <= log.Last ? new Lsn(end.Value - 1) : log.Last))
            .Where(range => range.From <= range.To)
            .Select(range => new ChangeCursor(range.instance, range.From, range.To)).ToList();
        Invariant.That(_position.Of(KeyOf(catalog)) is { } reached && reached <= log.Last);
        await MergeAsync(catalog, cursors, output, cancellation);
        await output.AdvanceAsync(_position = _position.With(KeyOf(catalog), log.Last), cancellation);

        static Lsn Max(Lsn a, Lsn b) => a > b ? a : b;
    }

    private async Task<Plan> PlanAsync(DatabaseCatalog catalog, LogRange log, CancellationToken cancellation)
    {
        var all = await catalog.InstancesAsync(cancellation);
        var captured = all.Where(instance => context.Tables.Includes(instance.Table)).ToList();
        var starts = Coverage.Starts(captured);
        var last = _position.Of(KeyOf(catalog));
        var needed = KeyOf(catalog) is null && _position.Partial is not null ? last!.Value : (last ?? log.Last).Next;
        // Debezium stores no state. Its tables are those that were enabled by then, or all if that is cleaned up.
        if (start.State is null && last is not null && !_instances.ContainsKey(catalog))
            _coverage = _coverage.With(starts.Where(table => table.Value <= needed || log.First > needed)
                .Select(table => KeyValuePair.Create(table.Key, default(Lsn))));
        var gone = _coverage.Tables.Where(table => SqlServerSourceBlock.DatabaseOf(table, _databases) == catalog.Name)
            .Except(starts.Keys).ToList();
        await HiddenTables.ThrowIfAmongAsync(context, catalog, gone, cancellation);
        var disabled = gone.Count == 0 ? [] : (await catalog.TablesAsync(cancellation)).Select(listed => listed.Table)
            .Where(table => context.Tables.Includes(table with { IsUnlogged = false }))
            .Select(table => table.FullName).Intersect(gone).ToList();
        return new Plan(all, captured, needed, gone, _coverage.GapOf(catalog.Name, needed, log, starts, disabled));
    }

    /// <summary>Notes the tables that have come and gone. The rows of a new one are not all in its change table.
    /// </summary>
    private async Task FollowAsync(
        DatabaseCatalog catalog, Plan plan, LogRange log, IChangeOutput output, CancellationToken cancellation)
    {
        var added = Coverage.Starts(plan.Captured).Where(table => !_coverage.Knows(table.Key)).ToList();
        if (_position.Of(KeyOf(catalog)) is null)
            _position = _position.With(catalog.Name, log.Last);
        await output.BeginAsync(null, 0, cancellation);
        output.Store(_coverage = _coverage.With(added).Without(plan.Gone));
        output.SchemaChanged();
        foreach (var (table, _) in added.Where(_ => context.Config[SnapshotProperties.Mode] != "no_data"))
            output.ReadNew(table);
        foreach (var table in plan.Gone)
        {
            output.Dropped(table);
            context.Log($"{table.As("table")} was dropped, renamed or excluded; its topic keeps its last rows");
        }

        await output.CommitAsync(_position, cancellation);
    }

    /// <summary>
    /// A table that passes to an instance with other columns in this round has values that no change has brought. The
    /// copy also gives each target those columns. It is ordered before the round's changes, so a crash repeats it.
    /// </summary>
    private async Task OrderCopiesAsync(Plan plan, LogRange log, IChangeOutput output, CancellationToken cancellation)
    {
        foreach (var (old, next) in plan.Captured.Zip(plan.Captured.Skip(1)))
        {
            var endsInRound = old.End is { } end && plan.Needed <= end && end <= log.Last;
            if (!endsInRound || old.Columns.SequenceEqual(next.Columns))
                continue;
            await output.BeginAsync(null, 0, cancellation);
            output.Resync(next.Table.FullName);
            await output.CommitAsync(_position, cancellation);
        }
    }

    private async Task MergeAsync(
        DatabaseCatalog catalog, List<ChangeCursor> all, IChangeOutput output, CancellationToken cancellation)
    {
        var cursors = await ProbeAsync(catalog, all, cancellation);
        var rows = Math.Clamp(RowsInMemory / Math.Max(1, cursors.Count), 20, 2000);
        foreach (var cursor in cursors)
            await cursor.FetchAsync(session, rows, cancellation);
        await CheckStartsAsync(catalog, all, cancellation);
        var queue = new PriorityQueue<ChangeCursor, (UInt128, long, UInt128, int)>(
            cursors.Where(cursor => cursor.MoveNext()).Select(cursor => (cursor, cursor.Place)));
        var source = (SqlServerSourceBlock)output.Source;
        while (queue.TryPeek(out var first, out _))
        {
            var commit = new Lsn(first.Place.Commit);
            await output.BeginAsync(source.Commit = commit.ToString(), first.CommitMicros, cancellation);
            _deletes.Clear();
            while (queue.TryPeek(out var cursor, out _) && cursor.Place.Commit == commit.Value)
            {
                queue.Dequeue();
                if (cursor.Read(_change) && IsNew(catalog, cursor, source))
                    await output.PublishAsync(_schemas.Of(cursor.Instance), _change, cancellation);
                if (cursor.NeedsPage)
                {
                    await cursor.FetchAsync(session, rows, cancellation);
                    await CheckStartsAsync(catalog, [cursor], cancellation);
                }

                if (cursor.MoveNext())
                    queue.Enqueue(cursor, cursor.Place);
            }

            await output.CommitAsync(_position = _position.With(KeyOf(catalog), commit), cancellation);
        }

        Invariant.That(!cursors.Exists(cursor => cursor.NeedsPage));
    }

    /// <summary>Sets the change's place in the source block. Returns false if Debezium has published it.</summary>
    private bool IsNew(DatabaseCatalog catalog, ChangeCursor cursor, SqlServerSourceBlock source)
    {
        // A changed key is a delete and an insert with one __$seqval.
        var (commit, _, change, operation) = cursor.Place;
        if (operation == ChangeCursor.Delete && _deletes.Count < MaxRememberedDeletes)
            _deletes.Add(change);
        source.Change = new Lsn(change);
        source.Serial = operation == ChangeCursor.AfterUpdate
            || (operation == ChangeCursor.Insert && _deletes.Remove(change)) ? 2 : 1;
        if (KeyOf(catalog) is not null || _position.Partial is not { } last || commit != _position.Commit.Value)
            return true;

        // Within an update of keys __$seqval goes back. From there on it does not show what Debezium has published.
        var place = (Change: new Lsn(change), source.Serial);
        _hasPassedPartial |= IsAfter(place, last) || IsAfter(_skipped, place);
        _skipped = place;
        return _hasPassedPartial;

        static bool IsAfter((Lsn Change, long Serial) a, (Lsn Change, long Serial) b) =>
            a.Change > b.Change || (a.Change == b.Change && a.Serial > b.Serial);
    }

    /// <summary>Finds the change tables with rows in their range, with one query for many.</summary>
    private async Task<List<ChangeCursor>> ProbeAsync(
        DatabaseCatalog catalog, List<ChangeCursor> cursors, CancellationToken cancellation)
    {
        var found = new List<ChangeCursor>();
        foreach (var some in cursors.Chunk(ProbesPerQuery))
        {
            var probes = some.Select(cursor => $"CASE WHEN EXISTS ({cursor.ProbeSql}) THEN 1 ELSE 0 END");
            var row = (await session.QueryAsync(
                catalog.Name, $"SELECT {string.Join(", ", probes)} OPTION (RECOMPILE)", cancellation))[0];
            found.AddRange(some.Where((_, index) => row[index] == "1"));
        }

        return found;
    }

    /// <summary>Ends the attempt if rows may have been removed during a read. The next start finds the gap.</summary>
    private static async Task CheckStartsAsync(
        DatabaseCatalog catalog, List<ChangeCursor> cursors, CancellationToken cancellation)
    {
        var starts = await catalog.StartsAsync(cancellation);
        if (cursors.Find(it => !starts.TryGetValue(it.Instance.Id, out var now) || now > it.Needed) is { } cut)
            throw new IOException($"capture instance {cut.Instance.Name} was cleaned up or disabled during a read");
    }

    /// <param name="All">The database's capture instances; another object after any change.</param>
    /// <param name="Captured">Those of the connector's tables.</param>
    /// <param name="Needed">The first LSN to read.</param>
    /// <param name="Gone">Known tables that have no instance among them.</param>
    /// <param name="Gap">What they lack.</param>
    private sealed record Plan(
        IReadOnlyList<CaptureInstance> All, List<CaptureInstance> Captured, Lsn Needed, List<string> Gone, LogGap? Gap);
}
