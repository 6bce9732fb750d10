using System.Diagnostics;
using Millrace.Connect.MySql.Config;
using Millrace.Connect.MySql.Ddl;
using Millrace.Connect.MySql.Servers;
using Millrace.Connect.MySql.Sessions.Io;
using Millrace.Connect.Runtime;

namespace Millrace.Connect.MySql.Snapshots;

/// <summary>
/// Stops commits while a snapshot's readers start. Unless the user has set a mode:
/// 1. Tables are flushed only as the last resort, and not while a slow statement runs. Even a FLUSH that times out
///    blocks the readers of each table in the server until that table's running queries have ended.
/// 2. No session waits for one table while it holds another. That can be a deadlock, which the server ends by failing
///    the application's transaction. So each table has its own session, and only one of them waits at a time.
/// 3. An attempt gives up all locks after two seconds at the latest.
/// </summary>
internal sealed class SnapshotLock(Server server)
{
    private const int LockTimeout = 1205;
    private const int MaxSessions = 256;
    private const int IdleSeconds = 5, IdleSecondsOfMode = 30;
    private const string LockServer = "FLUSH TABLES WITH READ LOCK";
    private const string ModeRemedy = "set snapshot.locking.mode=minimal, which locks the whole server, or allow the "
        + "source's user a connection for each captured table";
    private const string BudgetRemedy =
        "raise --max-source-connections, or lower --jobs: each locked table needs a connection";
    private const string BlockedRemedy =
        "end the transactions that keep writing to the captured tables, which block LOCK TABLES";

    /// <summary>
    /// The whole seconds of the oldest running statement; NULL if the performance schema times none, not even this one.
    /// It needs SELECT, but not PROCESS. A procedure or an event holds no table between its own statements.
    /// </summary>
    private const string StatementAge = """
        SELECT MAX(TIMER_WAIT) DIV 1000000000000 FROM performance_schema.events_statements_current
        WHERE END_EVENT_ID IS NULL AND EVENT_NAME NOT LIKE 'statement/com/Binlog Dump%'
          AND EVENT_NAME NOT IN ('statement/sql/call_procedure', 'statement/scheduler/event')
        """;

    /// <summary>No further table is locked after this time.</summary>
    private static readonly TimeSpan AttemptTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Backoff = TimeSpan.FromSeconds(1);

    private enum Outcome
    {
        Locked,
        Blocked,
        Refused,
        OverBudget,
    }

    /// <summary>What the user can do about a start without the lock.</summary>
    public string Remedy { get; private set; } = "none is needed";

    /// <summary>Whether the user has set snapshot.locking.mode.</summary>
    public bool HasChosenMode => server.Context.Config.Given.Any(
        it => it.Key.Trim() == MySqlProperties.SnapshotLockingMode.Name && !string.IsNullOrWhiteSpace(it.Value));

    /// <summary>Whether sessions for so many tables leave the application half of the free connections.</summary>
    public async Task<bool> HasSessionsAsync(int tables, CancellationToken cancellation)
    {
        if (!server.HasFree(SessionUse.Read, tables))
        {
            Remedy = BudgetRemedy;
            return false;
        }
        var limit = Server.Number(await server.ScalarAsync("SELECT @@GLOBAL.max_connections", cancellation));
        var used = await server.QueryAsync("SHOW GLOBAL STATUS LIKE 'Threads_connected'", cancellation);
        var hasSessions = tables <= Math.Min(MaxSessions, (limit - Server.Number(used[0][1])) / 2);
        if (!hasSessions)
            Remedy = ModeRemedy;
        return hasSessions;
    }

    /// <summary>Returns null if no lock is allowed or free. Writers get a pause between two attempts.</summary>
    /// <param name="tables">The tables to lock if the server is not locked.</param>
    public async Task<LockSessions?> TakeAsync(IReadOnlyList<TableName> tables, CancellationToken cancellation)
    {
        var config = server.Context.Config;
        if (tables.Count == 0 || (!HasChosenMode && !await HasSessionsAsync(tables.Count, cancellation)))
            return null;
        var grant = "grant LOCK TABLES to the source's user"
            + (HasChosenMode ? ", and remove snapshot.locking.mode" : "");
        if (config[MySqlProperties.SnapshotLockingMode] == "none")
            return Without(grant);
        var order = tables.ToList();
        var deadline = Environment.TickCount64 + config[MySqlProperties.SnapshotLockTimeoutMs];
        while (true)
        {
            var sessions = new LockSessions(server);
            var outcome = Outcome.Refused;
            try
            {
                outcome = await (HasChosenMode ? LockAtOnceAsync(sessions, order, cancellation)
                    : LockEachAsync(sessions, order, cancellation));
            }
            catch (MySqlServerException e) when (!HasChosenMode && server.Endpoint.IsFull(e))
            {
                return Without(ModeRemedy); // The server or the user has too many connections.
            }
            finally
            {
                if (outcome != Outcome.Locked)
                    await sessions.DisposeAsync();
            }
            if (outcome == Outcome.OverBudget)
                return Without(BudgetRemedy);
            if (outcome != Outcome.Blocked)
                return outcome == Outcome.Locked ? sessions : Without(grant);
            var isLate = Environment.TickCount64 >= deadline;
            if (isLate && (server.IsMariaDb || !HasChosenMode))
                return Without(BlockedRemedy);
            if (isLate)
                throw new TimeoutException("a long statement keeps the snapshot from getting its lock; end it, or "
                    + "remove snapshot.locking.mode");
            await Task.Delay(Backoff, cancellation);
        }
    }

    /// <summary>
    /// Locks the whole server, for a start that has failed without a lock. That needs RELOAD instead of LOCK TABLES,
    /// and writers cannot overtake it. Returns null if it is not allowed, safe or free.
    /// </summary>
    public async Task<LockSessions?> TakeAsLastResortAsync(CancellationToken cancellation)
    {
        if (HasChosenMode)
            return null;
        var sessions = new LockSessions(server);
        var isLocked = false;
        try
        {
            isLocked = await sessions.TryOpenAsync(1, IdleSeconds, cancellation)
                && await MayFlushAsync(sessions[0], cancellation)
                && await TryAsync(sessions[0], LockServer, cancellation) == Outcome.Locked;
            return isLocked ? sessions : null;
        }
        finally
        {
            if (!isLocked)
                await sessions.DisposeAsync();
        }
    }

    private async Task<bool> MayFlushAsync(ServerConnection session, CancellationToken cancellation)
    {
        try
        {
            if (await session.QueryAsync(StatementAge, cancellation) is [[{ } seconds]])
                return Server.Number(seconds) == 0;
        }
        catch (MySqlServerException e) when (IsRefusal(e))
        {
            // The user may read only some databases.
        }
        return !server.Context.Config.Compatibility.FlushNeedsVisibleStatements;
    }

    private static async Task<Outcome> LockAtOnceAsync(
        LockSessions sessions, List<TableName> tables, CancellationToken cancellation)
    {
        if (!await sessions.TryOpenAsync(1, IdleSecondsOfMode, cancellation))
            return Outcome.OverBudget;
        var outcome = await TryAsync(sessions[0], LockServer, cancellation);
        return outcome != Outcome.Refused ? outcome : await TryAsync(sessions[0], LockOf(tables), cancellation);
    }

    /// <summary>A blocked table moves to the front, so the order approaches that of the application's writes.</summary>
    private static async Task<Outcome> LockEachAsync(
        LockSessions sessions, List<TableName> tables, CancellationToken cancellation)
    {
        if (!await sessions.TryOpenAsync(tables.Count, IdleSeconds, cancellation))
            return Outcome.OverBudget;
        var firstLocked = new Stopwatch();
        for (var i = 0; i < tables.Count; i++)
        {
            if (firstLocked.Elapsed > AttemptTimeout)
                return Outcome.Blocked;
            var table = tables[i];
            var outcome = await TryAsync(sessions[i], LockOf([table]), cancellation);
            if (outcome != Outcome.Locked)
            {
                tables.RemoveAt(i);
                tables.Insert(0, table);
                return outcome;
            }
            firstLocked.Start();
        }
        return Outcome.Locked;
    }

    private static string LockOf(IEnumerable<TableName> tables) =>
        $"LOCK TABLES {string.Join(", ", tables.Select(table => $"{table.Quoted()} READ"))}";

    private static async Task<Outcome> TryAsync(ServerConnection session, string sql, CancellationToken cancellation)
    {
        try
        {
            await session.QueryAsync(sql, cancellation);
            return Outcome.Locked;
        }
        catch (MySqlServerException e) when (e.Code == LockTimeout)
        {
            return Outcome.Blocked;
        }
        catch (MySqlServerException e) when (IsRefusal(e))
        {
            return Outcome.Refused;
        }
    }

    /// <summary>Whether the user lacks a privilege.</summary>
    private static bool IsRefusal(MySqlServerException error) => error.Code is 1044 or 1045 or 1142 or 1227;

    private LockSessions? Without(string remedy)
    {
        Remedy = remedy;
        return null;
    }
}
