using System.Runtime.ExceptionServices;

namespace Millrace.Connect.Postgres.Sessions.Io;

/// <summary>Chooses the primary from a list of hosts, as libpq does with <c>target_session_attrs=primary</c>.</summary>
internal static class PrimaryServer
{
    /// <summary>The first server of the list that is not a standby. A single server is returned without a check.
    /// </summary>
    /// <exception cref="IOException">No server is the primary now; the message has each server's state.</exception>
    public static async Task<PostgresEndpoint> FindAsync(PostgresEndpoint endpoint, CancellationToken cancellation)
    {
        if (!endpoint.IsList)
            return endpoint;
        var states = new List<string>();
        Exception? refusal = null;
        foreach (var server in endpoint.Servers())
        {
            try
            {
                await using var probe = await ReplicationConnection.OpenAsync(server.Probe, "millrace", cancellation);
                if (await probe.QueryAsync("SELECT pg_is_in_recovery()", cancellation) is [["f"]])
                    return server;
                states.Add($"{server.Address} is a standby");
            }
            catch (Exception e) when (e is not OperationCanceledException)
            {
                refusal ??= PostgresErrors.IsRetriable(e) ? null : e;
                states.Add($"{server.Address}: {e.Message}");
            }
        }
        if (refusal is not null)
            ExceptionDispatchInfo.Throw(refusal);
        throw new IOException($"no server in database.hostname is a reachable primary: {string.Join("; ", states)}");
    }
}
