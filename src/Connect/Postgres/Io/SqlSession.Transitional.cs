using Npgsql;

namespace Millrace.Connect.Postgres.Io;

/// <summary>For callers that still create their connection from a string; it carries the endpoint for them.</summary>
internal static partial class SqlSession
{
    private static readonly System.Collections.Concurrent.ConcurrentDictionary<string, PostgresEndpoint> Known = new();

    public static string ConnectionString(this PostgresEndpoint endpoint, string applicationName, int timeoutSeconds)
    {
        var key = $"{Guid.NewGuid():N}";
        Known[key] = endpoint;
        return new NpgsqlConnectionStringBuilder
        {
            Host = key, ApplicationName = applicationName, CommandTimeout = timeoutSeconds,
        }.ConnectionString;
    }

    public static Task OpenAsync(NpgsqlConnection connection, CancellationToken cancellation)
    {
        var given = new NpgsqlConnectionStringBuilder(connection.ConnectionString);
        return OpenAsync(connection, Known[given.Host!], given.ApplicationName!, given.CommandTimeout, cancellation);
    }

    public static Task LogInAsync(NpgsqlConnection connection, CancellationToken cancellation) =>
        OpenAsync(connection, cancellation);
}
