using Millrace.Connect.MySql.Config;
using Millrace.Connect.MySql.Ddl;
using Millrace.Connect.MySql.Servers;
using Millrace.Connect.MySql.Sessions.Io;

namespace Millrace.Connect.MySql.Snapshots;

/// <summary>
/// Stops commits while a snapshot's readers start. Only a mode that the user has set flushes tables: even a FLUSH that
/// times out blocks the readers of each table in the server until that table's running queries have ended.
/// </summary>
/// <param name="captured">The tables to lock if the server is not locked.</param>
internal sealed class SnapshotLock(Server server, IReadOnlyList<TableName> captured)
{
    private const int LockTimeout = 1205;

    /// <summary>What the user can do about a start without the lock.</summary>
    public string Remedy { get; private set; } = "none is needed";

    /// <summary>Whether the user has set snapshot.locking.mode.</summary>
    public bool HasChosenMode => server.Context.Config.Given.Any(
        it => it.Key.Trim() == MySqlProperties.SnapshotLockingMode.Name && !string.IsNullOrWhiteSpace(it.Value));

    /// <summary>
    /// Returns a session that holds a lock; null if none is allowed. A waiting lock blocks writers too, so it waits for
    /// a second at a time and pauses in between.
    /// </summary>
    public async Task<ServerConnection?> TakeAsync(CancellationToken cancellation)
    {
        var config = server.Context.Config;
        Remedy = "grant LOCK TABLES to the source's user" + (HasChosenMode ? ", and remove snapshot.locking.mode" : "");
        if (config[MySqlProperties.SnapshotLockingMode] == "none" || captured.Count == 0)
            return null;
        var tables = string.Join(", ", captured.Select(table => $"{table.Quoted()} READ"));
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
                    isHeld = (HasChosenMode && await TryAsync(session, "FLUSH TABLES WITH READ LOCK", cancellation))
                        || await TryAsync(session, $"LOCK TABLES {tables}", cancellation);
                    return isHeld ? session : null;
                }
                catch (MySqlServerException e) when (e.Code == LockTimeout)
                {
                    Remedy = "end the transactions that keep writing to the captured tables, which block LOCK TABLES";
                    var isLate = Environment.TickCount64 >= deadline;
                    if (isLate && (server.IsMariaDb || !HasChosenMode))
                        return null;
                    if (isLate)
                        throw new TimeoutException("a long statement keeps the snapshot from getting its lock; end "
                            + "it, or remove snapshot.locking.mode", e);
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
