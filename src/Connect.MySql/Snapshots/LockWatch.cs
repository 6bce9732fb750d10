using System.Collections.Concurrent;
using Millrace.Base;
using Millrace.Connect.MySql.Ddl;
using Millrace.Connect.MySql.Servers;
using Millrace.Connect.MySql.Sessions.Io;

namespace Millrace.Connect.MySql.Snapshots;

/// <summary>
/// DDL waits for a snapshot that has its table open, and every other statement for that table waits behind the DDL.
/// The watch notices this by a query of its own, and ends the snapshot's sessions. The connector then starts again, and
/// incremental snapshots read what is left.
/// </summary>
internal sealed class LockWatch : IAsyncDisposable
{
    private const int TablesPerQuery = 50;
    private const int LockTimeout = 1205;

    private readonly ConcurrentDictionary<(ReadSession Session, TableName Table), bool> _held = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly Server _server;
    private readonly Task _watching;

    public LockWatch(Server server)
    {
        _server = server;
        _watching = WatchAsync(_stop.Token);
    }

    /// <summary>Records a read. MySQL released the session's last table; MariaDB keeps all until the end.</summary>
    public void Reading(ReadSession session, TableName table)
    {
        foreach (var (earlier, _) in _server.IsMariaDb ? [] : _held.Where(it => it.Key.Session == session))
            _held.TryRemove(earlier, out _);
        _held[(session, table)] = true;
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Dispose();
    }

    private async Task WatchAsync(CancellationToken cancellation)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1));
        await timer.WaitForNextTickAsync(cancellation);
        await using var probe = await _server.ConnectAsync(cancellation);
        await probe.QueryAsync("SET SESSION lock_wait_timeout=1", cancellation);
        do
        {
            var held = _held.Keys.Where(it => _server.IsMariaDb || it.Session.IsReading).ToList();
            foreach (var some in held.Chunk(TablesPerQuery))
            {
                if (!await IsBlockedAsync(probe, some.Select(it => it.Table), cancellation))
                    continue;
                _server.Context.Log.Info($"DDL waits for a table of the snapshot, which continues incrementally");
                foreach (var session in held.Select(it => it.Session).Distinct().Where(it => !it.IsBroken))
                    await TryAsync(probe, $"KILL {session.Connection.Id}", cancellation);
                return;
            }
        }
        while (await timer.WaitForNextTickAsync(cancellation));
    }

    private static async Task<bool> IsBlockedAsync(
        ServerConnection probe, IEnumerable<TableName> tables, CancellationToken cancellation) =>
        await TryAsync(probe, string.Join(" UNION ", tables.Select(table => $"SELECT 1 FROM {table.Quoted()} WHERE 0")),
            cancellation) == LockTimeout;

    /// <summary>Returns the server's error code, or 0.</summary>
    public static async Task<int> TryAsync(ServerConnection probe, string sql, CancellationToken cancellation)
    {
        try
        {
            await probe.QueryAsync(sql, cancellation);
            return 0;
        }
        catch (MySqlServerException e)
        {
            return e.Code;
        }
    }
}
