using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Sessions.Io;

namespace Millrace.Connect.Postgres.Checks.Io;

/// <summary>Refuses a pooler before a session's settings reach its other clients.</summary>
internal static class PoolerCheck
{
    /// <exception cref="ConnectorException">Its cause is a <see cref="NotSupportedException"/>.</exception>
    public static async Task RunAsync(PostgresEndpoint endpoint, CancellationToken cancellation)
    {
        try
        {
            await using var connection = await ReplicationConnection.OpenAsync(endpoint, "millrace", cancellation);
        }
        catch (PostgresServerException e) when (PostgresErrors.OfPooler(e, endpoint) is var (problem, remedy))
        {
            throw new ConnectorException(problem, remedy, new NotSupportedException(e.Text, e));
        }
        catch (Exception e) when (e is PostgresServerException or AuthenticationFailedException)
        {
            // The other checks name such a refusal with its own fix.
        }
    }
}
