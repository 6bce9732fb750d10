using System.Globalization;

namespace Millrace.Connect.Postgres.Sessions.Io;

/// <summary>A replication connection together with the identity of the server it reached.</summary>
internal sealed class Opening(ReplicationConnection connection, ServerIdentity server) : IAsyncDisposable
{
    private const string FactsSql = "SELECT oid, (extract(epoch FROM pg_postmaster_start_time()) * 1000)::bigint "
        + "FROM pg_database WHERE datname = current_database()";

    /// <summary>IDENTIFY_SYSTEM for a plain session on a primary, which cannot read the timeline's history.</summary>
    private const string IdentitySql =
        "SELECT system_identifier, ('x' || left(pg_walfile_name(lsn), 8))::bit(32)::int, "
        + "lsn FROM pg_control_system(), pg_current_wal_flush_lsn() lsn";

    public ReplicationConnection Connection { get; } = connection;

    public ServerIdentity Server { get; } = server;

    public static async Task<Opening> OpenAsync(
        PostgresEndpoint endpoint, string applicationName, CancellationToken cancellation)
    {
        var connection = await ReplicationConnection.OpenAsync(endpoint, applicationName, cancellation);
        try
        {
            var identify = endpoint.Replicates ? "IDENTIFY_SYSTEM" : IdentitySql;
            var row = (await connection.QueryAsync(identify, cancellation)).Single();
            var server = new ServerIdentity(row[0] ?? "", int.Parse(row[1] ?? "0", CultureInfo.InvariantCulture),
                Lsn.Parse(row[2] ?? "0/0"));
            var facts = (await connection.QueryAsync(FactsSql, cancellation)).Single();
            server = server with
            {
                DatabaseOid = uint.Parse(facts[0] ?? "0", CultureInfo.InvariantCulture),
                StartMs = long.Parse(facts[1] ?? "0", CultureInfo.InvariantCulture),
            };
            if (server.Timeline > 1 && endpoint.Replicates)
            {
                var history = await connection.QueryAsync(
                    string.Create(CultureInfo.InvariantCulture, $"TIMELINE_HISTORY {server.Timeline}"), cancellation);
                server = server with { TimelineHistory = history.Single()[1] ?? "" };
            }
            return new Opening(connection, server);
        }
        catch
        {
            await connection.DisposeAsync();
            throw;
        }
    }

    public ValueTask DisposeAsync() => Connection.DisposeAsync();
}
