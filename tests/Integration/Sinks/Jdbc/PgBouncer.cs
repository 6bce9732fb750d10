using Millrace.Shared;

namespace Millrace.Integration.Sinks.Jdbc;

/// <summary>PgBouncer in transaction mode, with one server session for the database "pooled".</summary>
internal static class PgBouncer
{
    /// <param name="resets">Whether the session forgets everything after each transaction.</param>
    public static async Task<ChildProcess> StartAsync(Uri database, int port, bool resets, string user = "postgres")
    {
        var program = TestServers.Require("pgbouncer", "usr/sbin/pgbouncer");
        var file = Path.GetTempFileName();
        await File.WriteAllTextAsync(file, $"""
            [databases]
            pooled = host=127.0.0.1 port={database.Port} dbname={database.Segments[1]} user={user}
            [pgbouncer]
            listen_addr = 127.0.0.1
            listen_port = {port}
            unix_socket_dir =
            auth_type = any
            pool_mode = transaction
            default_pool_size = 1
            server_reset_query = DISCARD ALL
            server_reset_query_always = {(resets ? 1 : 0)}
            """);
        var pooler = ChildProcess.Start(program, Environment.IsPrivilegedProcess ? ["-u", "postgres", file] : [file]);
        await Poll.Until(() => pooler.Errors.Contains("process up"), () => pooler.Errors);
        File.Delete(file);
        return pooler;
    }
}
