using Millrace.Connect.MySql.Config;
using Millrace.Connect.MySql.Ddl;
using Millrace.Connect.MySql.Servers;
using Millrace.Connect.MySql.Sessions.Io;

namespace Millrace.Connect.MySql.Snapshots;

/// <summary>
/// Starts the readers' transactions at one known position of the binlog. A lock is taken only if commits keep coming
/// while they start, and released at once. MariaDB reports each snapshot's position, so one reader never needs it.
/// </summary>
/// <param name="captured">The tables to lock if the user may not lock the server.</param>
internal sealed class SnapshotStart(Server server, IReadOnlyList<TableName> captured)
{
    private const int Attempts = 5;
    private const int LockTimeout = 1205;
    private const string AllowLock = "grant RELOAD, and use snapshot.locking.mode=minimal";

    /// <summary>A position after all that the sessions see, if they may see more than their position.</summary>
    public BinlogPosition? OverlapEnd { get; private set; }

    /// <summary>Returns the position, and how many of the sessions are at it.</summary>
    public async Task<(BinlogPosition Position, int Sessions)> StartAsync(
        IReadOnlyList<ReadSession> sessions, CancellationToken cancellation)
    {
        for (var attempt = 0; attempt < Attempts; attempt++)
        {
            if (!server.IsMariaDb && await TryQuietAsync(sessions, cancellation) is { } quiet)
                return (quiet, sessions.Count);
            if (server.IsMariaDb && await StartOnMariaDbAsync(sessions, cancellation) is var start
                && start.Sessions == sessions.Count)
                return (await WithGtidsAsync(start.Position, cancellation), start.Sessions);
        }
        var locker = await LockAsync(cancellation);
        (BinlogPosition Position, int Sessions) locked;
        await using (locker)
        {
            locked = server.IsMariaDb ? await StartOnMariaDbAsync(sessions, cancellation)
                : (await StartOnMySqlAsync(sessions, locker is not null, cancellation), sessions.Count);
            if (locker is not null)
                await locker.QueryAsync("UNLOCK TABLES", cancellation); // Fails if the lock was lost meanwhile.
        }
        return server.IsMariaDb ? (await WithGtidsAsync(locked.Position, cancellation), locked.Sessions) : locked;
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

    private async Task<(BinlogPosition Position, int Sessions)> StartOnMariaDbAsync(
        IReadOnlyList<ReadSession> sessions, CancellationToken cancellation)
    {
        await Task.WhenAll(sessions.Select(session => session.StartSnapshotAsync(cancellation)));
        var places = await Task.WhenAll(sessions.Select(it => Visibility.SnapshotOfAsync(it.Connection, cancellation)));
        return (server.At(places[0].File, places[0].Offset, null), places.TakeWhile(it => it == places[0]).Count());
    }

    private async Task<BinlogPosition> WithGtidsAsync(BinlogPosition position, CancellationToken cancellation)
    {
        var file = Convert.ToHexString(System.Text.Encoding.UTF8.GetBytes(position.File));
        var gtids = await server.QueryAsync($"SELECT BINLOG_GTID_POS(x'{file}', {position.Offset})", cancellation);
        return server.At(position.File, position.Offset, gtids[0][0]);
    }

    /// <summary>
    /// Without a lock, the position before the readers start counts: the stream may then repeat changes that the
    /// snapshot shows, and loses none.
    /// </summary>
    private async Task<BinlogPosition> StartOnMySqlAsync(
        IReadOnlyList<ReadSession> sessions, bool isLocked, CancellationToken cancellation)
    {
        var position = await server.EndAsync(cancellation);
        for (var attempt = 1; !isLocked && !await Visibility.WaitAsync(server, position, cancellation); attempt++)
        {
            if (attempt == 100)
                throw new TimeoutException("MySQL has neither GTIDs nor a moment without commits, so a snapshot needs "
                    + $"a lock: {AllowLock}");
        }
        await Task.WhenAll(sessions.Select(session => session.StartSnapshotAsync(cancellation)));
        if (isLocked)
            return position;
        OverlapEnd = await server.EndAsync(cancellation);
        var overlap = new Finding("snapshot_overlap", "the snapshot began without a lock, so the changes from "
            + $"{position} to {OverlapEnd} may be both in its rows and in the stream",
            AllowLock);
        server.Context.Findings.Add(overlap with { Severity = Severity.Hint }, server.Context.Log);
        return position;
    }

    /// <summary>
    /// Returns a session that holds a lock; null if none is allowed. A waiting lock blocks writers too, so it waits for
    /// a second at a time and pauses in between.
    /// </summary>
    private async Task<ServerConnection?> LockAsync(CancellationToken cancellation)
    {
        var config = server.Context.Config;
        if (config[MySqlProperties.SnapshotLockingMode] == "none" || captured.Count == 0)
            return null;
        var session = await server.ConnectAsync(cancellation);
        var isHeld = false;
        try
        {
            // The server itself must release the lock if this connection freezes.
            await session.QueryAsync("SET SESSION lock_wait_timeout=1, wait_timeout=30", cancellation);
            var deadline = Environment.TickCount64 + config[MySqlProperties.SnapshotLockTimeoutMs];
            while (true)
            {
                try
                {
                    isHeld = await TryAsync(session, "FLUSH TABLES WITH READ LOCK", cancellation) || await TryAsync(
                        session, $"LOCK TABLES {string.Join(", ", captured.Select(it => $"{it.Quoted()} READ"))}",
                        cancellation);
                    return isHeld ? session : null;
                }
                catch (MySqlServerException e) when (e.Code == LockTimeout)
                {
                    if (Environment.TickCount64 >= deadline)
                        return server.IsMariaDb ? null : throw new TimeoutException("a long statement keeps the "
                            + "snapshot from getting its lock; end it, or use snapshot.locking.mode=none", e);
                    await Task.Delay(TimeSpan.FromSeconds(1), cancellation);
                }
            }
        }
        finally
        {
            if (!isHeld)
                await session.DisposeAsync();
        }
    }

    /// <summary>Returns false if the user lacks the privilege.</summary>
    private static async Task<bool> TryAsync(ServerConnection session, string sql, CancellationToken cancellation)
    {
        try
        {
            await session.QueryAsync(sql, cancellation);
            return true;
        }
        catch (MySqlServerException e) when (e.Code is 1044 or 1045 or 1142 or 1227)
        {
            return false;
        }
    }
}
