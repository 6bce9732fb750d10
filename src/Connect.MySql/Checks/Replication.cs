using Millrace.Connect.Cdc.Model;
using Millrace.Connect.MySql.Servers;
using Millrace.Connect.MySql.Sessions.Io;

namespace Millrace.Connect.MySql.Checks;

/// <summary>Finds out if the server is a replica that no longer receives or applies its source's changes.</summary>
internal static class Replication
{
    public static async Task<Finding?> CheckAsync(Server server, CancellationToken cancellation)
    {
        try
        {
            var channels = await server.QueryByNameAsync(server.IsMariaDb ? "SHOW ALL SLAVES STATUS"
                : server.IsAtLeast(8, 0, 22) ? "SHOW REPLICA STATUS" : "SHOW SLAVE STATUS", cancellation);
            var stopped = channels.Find(channel => channel.Any(it => IsThread(it.Key) && it.Value != "Yes"));
            return stopped is null ? null
                : Stopped($" from {stopped.GetValueOrDefault("Source_Host") ?? stopped["Master_Host"]}", "");
        }
        catch (MySqlServerException e) when (e.Code == 1227)
        {
            return server.IsMariaDb && await SeemsStoppedAsync(server, cancellation)
                ? Stopped("", ". If it runs under a connection name, GRANT SLAVE MONITOR to the connector's user")
                : null;
        }
    }

    private static bool IsThread(string column) =>
        column is "Replica_IO_Running" or "Replica_SQL_Running" or "Slave_IO_Running" or "Slave_SQL_Running";

    /// <summary>Without SLAVE MONITOR, MariaDB shows only its default connection, and whether it ever replicated.
    /// </summary>
    private static async Task<bool> SeemsStoppedAsync(Server server, CancellationToken cancellation) =>
        await server.QueryAsync("SHOW GLOBAL STATUS LIKE 'Slave_running'", cancellation) is [[_, "OFF"]]
        && await server.QueryAsync("SELECT @@read_only, @@gtid_slave_pos", cancellation)
            is [[not ("0" or "OFF"), { Length: > 0 }]];

    private static Finding Stopped(string source, string more) => Finding.Wrong(ISourceDatabase.ReplicaStopped, null,
        $"the server is a replica whose replication{source} is not running, so the topics fall behind although the "
        + "connector shows no lag", "see SHOW REPLICA STATUS, and run START REPLICA; on a promoted server, run "
        + $"RESET REPLICA ALL{more}");
}
