using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Connect.MySql.Binlog;
using Millrace.Connect.MySql.Ddl;
using Millrace.Connect.MySql.Servers;

namespace Millrace.Connect.MySql.Snapshots;

/// <summary>
/// Starts the readers' transactions at one known position of the binlog. A lock is taken only if commits keep coming
/// while they start, and released at once. MariaDB reports each snapshot's position, so one reader never needs it.
/// </summary>
internal sealed class SnapshotStart(Server server, IReadOnlyList<TableName> captured)
{
    private const int Attempts = 5;

    private readonly SnapshotLock _lock = new(server);

    /// <summary>A position after all that the sessions see, if they may see more than their position.</summary>
    public BinlogPosition? OverlapEnd { get; private set; }

    public async Task<StartedReaders> StartAsync(IReadOnlyList<ReadSession> sessions, CancellationToken cancellation)
    {
        var started = await TryWithoutLockAsync(sessions, cancellation)
            ?? await StartUnderWritesAsync(sessions, cancellation);
        return !server.IsMariaDb ? started
            : started with { Position = await WithGtidsAsync(started.Position, cancellation) };
    }

    private async Task<StartedReaders?> TryWithoutLockAsync(
        IReadOnlyList<ReadSession> sessions, CancellationToken cancellation)
    {
        for (var attempt = 0; attempt < Attempts; attempt++)
        {
            if (!server.IsMariaDb && await TryQuietAsync(sessions, cancellation) is { } quiet)
                return new StartedReaders(quiet, sessions);
            if (server.IsMariaDb && await StartOnMariaDbAsync(sessions, cancellation) is var start
                && start.Sessions.Count == sessions.Count)
                return start;
        }
        return _lock.HasChosenMode ? null : await new LockFreeStart(server).TryAsync(sessions, cancellation);
    }

    private async Task<StartedReaders> StartUnderWritesAsync(
        IReadOnlyList<ReadSession> sessions, CancellationToken cancellation)
    {
        try
        {
            return await StartWithTableLocksAsync(sessions, cancellation);
        }
        catch (LockNeededException)
        {
            await using var locks = await _lock.TakeAsLastResortAsync(cancellation);
            if (locks is null)
                throw;
            var position = await StartOnMySqlAsync(sessions, isLocked: true, cancellation);
            await locks.UnlockAsync(cancellation);
            server.Context.Log("the snapshot has begun under a short FLUSH TABLES WITH READ LOCK, because the server "
                + "had no moment without commits and its tables could not be locked");
            return new StartedReaders(position, sessions);
        }
    }

    private async Task<StartedReaders> StartWithTableLocksAsync(
        IReadOnlyList<ReadSession> sessions, CancellationToken cancellation)
    {
        var tables = await TablesToLockAsync(cancellation);
        await using var locks = await _lock.TakeAsync(tables, cancellation);
        var isLocked = locks is not null && tables.Count == captured.Count;
        var started = server.IsMariaDb ? await StartOnMariaDbAsync(sessions, cancellation)
            : new StartedReaders(await StartOnMySqlAsync(sessions, isLocked, cancellation), sessions);
        var end = server.IsMariaDb || isLocked ? null : await server.EndAsync(cancellation);
        if (locks is not null)
            await locks.UnlockAsync(cancellation);
        return end is null ? started
            : started with { Position = await CheckOverlapAsync(started.Position, end, cancellation) };
    }

    /// <summary>
    /// A pipeline can apply a change twice if its table has a key, and so must a connector with too many tables to
    /// lock. That needs a position whose commits are all visible, which a server without GTIDs may never show.
    /// </summary>
    private async Task<IReadOnlyList<TableName>> TablesToLockAsync(CancellationToken cancellation)
    {
        if (_lock.HasChosenMode)
            return captured;
        if (server.IsMariaDb)
            return [];
        var mayOverlap = JournalProperties.HasJournal(server.Context.Config.All)
            || !await _lock.HasSessionsAsync(captured.Count, cancellation);
        return mayOverlap && await Visibility.WaitAsync(server, await server.EndAsync(cancellation), cancellation)
            ? await KeylessAsync(captured, cancellation) : captured;
    }

    /// <summary>Returns MySQL's position if no commit is in progress or begins while the readers start.</summary>
    private async Task<BinlogPosition?> TryQuietAsync(
        IReadOnlyList<ReadSession> sessions, CancellationToken cancellation)
    {
        var before = await server.EndAsync(cancellation);
        if (!await Visibility.IsQuietAsync(server, cancellation))
            return null;
        await Task.WhenAll(sessions.Select(session => session.StartSnapshotAsync(cancellation)));
        return await server.EndAsync(cancellation) is var after && before.Covers(after) ? after : null;
    }

    private async Task<StartedReaders> StartOnMariaDbAsync(
        IReadOnlyList<ReadSession> sessions, CancellationToken cancellation)
    {
        await Task.WhenAll(sessions.Select(session => session.StartSnapshotAsync(cancellation)));
        var places = await Visibility.SnapshotsOfAsync(sessions.Select(it => it.Connection), cancellation);
        return new StartedReaders(
            server.At(places[0].File, places[0].Offset, null), [.. sessions.Where((_, i) => places[i] == places[0])]);
    }

    private async Task<BinlogPosition> WithGtidsAsync(BinlogPosition position, CancellationToken cancellation)
    {
        var file = Convert.ToHexString(System.Text.Encoding.UTF8.GetBytes(position.File));
        var gtids = await server.QueryAsync($"SELECT BINLOG_GTID_POS(x'{file}', {position.Offset})", cancellation);
        return server.At(position.File, position.Offset, gtids[0][0]);
    }

    /// <summary>
    /// Unless all tables are locked, the position before the readers start counts: the stream may then repeat changes
    /// that the snapshot shows, and loses none.
    /// </summary>
    private async Task<BinlogPosition> StartOnMySqlAsync(
        IReadOnlyList<ReadSession> sessions, bool isLocked, CancellationToken cancellation)
    {
        var position = await server.EndAsync(cancellation);
        for (var attempt = 1; !isLocked && !await Visibility.WaitAsync(server, position, cancellation); attempt++)
        {
            if (attempt == 100)
                throw new LockNeededException("MySQL has neither GTIDs nor a moment without commits, so a snapshot "
                    + $"needs a lock: {_lock.Remedy}");
        }
        await Task.WhenAll(sessions.Select(session => session.StartSnapshotAsync(cancellation)));
        return position;
    }

    /// <summary>Returns the position of readers that have started between two ends of the binlog.</summary>
    private async Task<BinlogPosition> CheckOverlapAsync(
        BinlogPosition position, BinlogPosition end, CancellationToken cancellation)
    {
        // The binlog's end is after the commits in progress, which its GTIDs and the readers may lack.
        if (position.Gtids is { } visible)
            position = await server.LocateAsync($"{visible}", position, cancellation);
        var changed = await ChangedAsync(position, end, cancellation);
        if (changed.Count == 0)
            return position;
        if (!_lock.HasChosenMode && await KeylessAsync(changed, cancellation) is [_, ..] keyless)
            throw new LockNeededException("MySQL has no moment without commits, so these tables without a key need a "
                + $"lock to get no row twice: {NameList.Of(keyless.ConvertAll(it => $"{it}"))}. Fix: {_lock.Remedy}");
        OverlapEnd = end;
        var overlap = new Finding("snapshot_overlap", "the snapshot began without a lock, so the changes from "
            + $"{position} to {OverlapEnd} may be both in its rows and in the stream",
            _lock.Remedy);
        server.Context.Findings.Add(overlap with { Severity = Severity.Hint }, server.Context.Log);
        return position;
    }

    /// <summary>The captured tables that the transactions between two positions may have changed.</summary>
    private async Task<IReadOnlyCollection<TableName>> ChangedAsync(
        BinlogPosition from, BinlogPosition to, CancellationToken cancellation)
    {
        var changed = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        await foreach (var next in server.ScanAsync(from.ByOffset, cancellation))
        {
            if (!to.IsAtOrAfter(next.File, next.End))
                break;
            if (next.Kind == EventKind.Query && next.Sql.Span.StartsWith("XA COMMIT "u8))
                return captured; // Its rows are earlier in the binlog.
            if (next.Kind == EventKind.TableMap)
                changed.Add($"{new TableName(next.Table.Database, next.Table.Name)}");
        }
        return [.. captured.Where(table => changed.Contains($"{table}"))];
    }

    /// <summary>The server also reports PRI for the unique key that takes the place of a primary key.</summary>
    private async Task<List<TableName>> KeylessAsync(IEnumerable<TableName> tables, CancellationToken cancellation)
    {
        var keyed = await server.QueryAsync(
            "SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.COLUMNS WHERE COLUMN_KEY = 'PRI'", cancellation);
        return [.. tables.Except(keyed.Select(row => new TableName(row[0]!, row[1]!)))];
    }

    /// <summary>A later attempt may find a moment without commits, so the connector retries as after a timeout.
    /// </summary>
    private sealed class LockNeededException(string message) : TimeoutException(message);
}
