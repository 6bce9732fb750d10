using System.Net.Sockets;
using System.Security.Authentication;
using Npgsql;

namespace Millrace.Connect.Postgres.Sessions.Io;

/// <summary>
/// Classifies database errors as retriable, or as fatal with a remedy. Every message quotes the server's text and
/// SQLSTATE.
/// </summary>
internal static class PostgresErrors
{
    /// <summary>The error as one that ends the connector; null if it is retriable or has no known remedy.</summary>
    public static ConnectorException? Fatal(Exception error, PostgresEndpoint endpoint, string slot)
    {
        var user = PostgresEndpoint.Quoted(endpoint.User);
        var (where, text) = (endpoint.Address, Quote(error));
        (string Problem, string Remedy)? known = SqlState(error) switch
        {
            _ when IsSnapshotLost(error) => null,
            "55000" when IsRetriable(error) => null,
            "08P01" => OfPooler(error, endpoint),
            "28P01" => ($"PostgreSQL at {where} refused the password of user {endpoint.User}: {text}",
                $"correct the password (a connector's database.password), or: ALTER ROLE {user} PASSWORD '...';"),
            "28000" when text.Contains("client certificate", StringComparison.Ordinal) => (
                $"PostgreSQL at {where} refused user {endpoint.User}: {text}",
                "check that database.sslcert and database.sslkey name readable files with a certificate that the "
                + "server trusts, and with its key"),
            "28000" => ($"PostgreSQL at {where} refused user {endpoint.User}: {text}",
                $"allow it in pg_hba.conf, e.g.: host all {endpoint.User} <client IP>/32 scram-sha-256, then: "
                + $"SELECT pg_reload_conf(); or create it: CREATE ROLE {user} LOGIN REPLICATION PASSWORD '...';"),
            "3D000" => ($"database {endpoint.Database} does not exist at {where}: {text}",
                "correct the name (a connector's database.dbname), or: "
                + $"CREATE DATABASE {PostgresEndpoint.Quoted(endpoint.Database)};"),
            "42501" or "55000" when Routine(error) == "CheckMyDatabase" => (
                $"user {endpoint.User} may not connect to database {endpoint.Database}: {text}",
                $"GRANT CONNECT ON DATABASE {PostgresEndpoint.Quoted(endpoint.Database)} TO {user}; "
                + $"ALTER DATABASE {PostgresEndpoint.Quoted(endpoint.Database)} ALLOW_CONNECTIONS true;"),
            "42501" => ($"user {endpoint.User} lacks a privilege: {text}",
                $"ALTER ROLE {user} REPLICATION; GRANT USAGE ON SCHEMA <schema> TO {user}; "
                + $"GRANT SELECT ON ALL TABLES IN SCHEMA <schema> TO {user};"),
            "55000" when text.Contains("wal_level", StringComparison.Ordinal) =>
                ($"{WalLevel().Problem}: {text}", WalLevel().Remedy),
            "55000" when text.Contains("slot", StringComparison.OrdinalIgnoreCase)
                || text.Contains(slot, StringComparison.Ordinal) => ($"replication slot {slot} cannot be used: {text}",
                $"SELECT pg_drop_replication_slot('{slot}'); and start with snapshot.mode=when_needed to take a "
                    + "new snapshot"),
            "53400" => ($"no replication slot is free: {text}",
                "ALTER SYSTEM SET max_replication_slots = 20; and restart PostgreSQL, or drop an unused slot: "
                + "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE NOT active;"),
            _ when IsUnconvertible(error) => (
                $"database {endpoint.Database} has text that PostgreSQL cannot convert to or from UTF-8: {text}",
                "correct the name, enum label or column default that contains this byte. If it is in a row, let the "
                + $"connector convert it: GRANT USAGE ON LANGUAGE plpgsql TO {user};"),
            _ when Cause(error) is AuthenticationFailedException failed =>
                ($"cannot log in to PostgreSQL at {where}: {text}", failed.Remedy),
            _ when Cause(error) is AuthenticationException { InnerException: null } =>
                ($"the certificate of PostgreSQL at {where} is not accepted: {text}",
                "set database.sslrootcert to the certificate of the authority that signed it, and database.hostname "
                + "to a name that it contains"),
            _ when Cause(error) is AuthenticationException => (
                $"the TLS handshake with PostgreSQL at {where} failed: {text}",
                "check database.sslcert and database.sslkey, and the reason in the server's log"),
            _ => null,
        };
        return known is var (problem, remedy) ? new ConnectorException(problem, remedy, error) : null;
    }

    /// <summary>
    /// Wraps an error that has no remedy in <see cref="Fatal"/> and is not retriable or has no retries left.
    /// </summary>
    public static ConnectorException Unexpected(Exception error, PostgresEndpoint endpoint) =>
        IsRetriable(error) ? new($"no retries are left: {Describe(error, endpoint)}",
            "remove the cause and restart the connector, or raise errors.max.retries", error)
        : SqlState(error) is not null ? new($"PostgreSQL at {endpoint.Address} reported an error: {Quote(error)}",
            "remove the cause and restart the connector; the server's log has the statement that failed", error)
        : new($"unexpected {error.GetType().Name} in {error.TargetSite?.Name}: {Quote(error)}",
            "restart the connector; if the error returns, report it as a bug", error);

    /// <summary>Returns null unless the error is a pooler's refusal of a replication connection.</summary>
    public static (string Problem, string Remedy)? OfPooler(Exception error, PostgresEndpoint endpoint) =>
        !Quote(error).Contains("unsupported startup parameter", StringComparison.Ordinal) ? null : (
            $"{endpoint} is a connection pooler, which carries no replication: {Quote(error)}",
            "give the database's direct host and port. Only a target may be behind a pooler");

    public static ConnectorException WalLevel() => new(
        "PostgreSQL's wal_level is not 'logical', so logical decoding is not available",
        "ALTER SYSTEM SET wal_level = logical; and restart PostgreSQL");

    /// <summary>Whether the error is transient, as when the database is unreachable or busy.</summary>
    public static bool IsRetriable(Exception error) => SqlState(error) is { } state
        ? IsRetriableState(state, error) || IsSnapshotLost(error)
        : Cause(error) is SocketException or IOException or TimeoutException or NpgsqlException;

    /// <summary>Whether a slot or a publication does not exist, or did not at the stream's position.</summary>
    public static bool IsUndefined(Exception error) => SqlState(error) == "42704" && !IsSnapshotLost(error);

    /// <summary>Whether the server failed to convert text between two encodings.</summary>
    public static bool IsUnconvertible(Exception error) => SqlState(error) is "22021" or "22P05";

    public static string Describe(Exception error, PostgresEndpoint endpoint) =>
        Cause(error) is SocketException ? $"PostgreSQL at {endpoint.Address} is not reachable: {Quote(error)}"
        : IsSnapshotLost(error) ? $"the snapshot was lost with the session that held it: {Quote(error)}"
        : Quote(error);

    /// <summary>The server's text and SQLSTATE; of other errors, the message and that of the root cause. One line.
    /// </summary>
    public static string Quote(Exception error)
    {
        var text = Cause(error) switch
        {
            PostgresException e => $"{e.MessageText}{(e.Detail is null ? "" : $"; {e.Detail}")} ({e.SqlState})",
            AuthenticationException { InnerException: null } refused => refused.Message,
            _ when error.GetBaseException().Message is var root
                && !error.Message.Contains(root, StringComparison.Ordinal) => $"{error.Message.TrimEnd('.')}: {root}",
            _ => error.Message,
        };
        return string.Join(
            ' ', text.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries));
    }

    public static string? SqlState(Exception error) => Cause(error) switch
    {
        PostgresServerException e => e.SqlState,
        PostgresException e => e.SqlState,
        _ => null,
    };

    private static string? Routine(Exception error) => Cause(error) switch
    {
        PostgresServerException e => e.Routine,
        PostgresException e => e.Routine,
        _ => null,
    };

    /// <summary>
    /// Unwraps an error. Npgsql and <see cref="SqlSession"/> wrap all but the server errors of Npgsql's own sessions,
    /// and a handshake wraps what <see cref="PostgresTls"/> throws about the server's certificate.
    /// </summary>
    private static Exception Cause(Exception error)
    {
        var cause = error is NpgsqlException { InnerException: { } inner } and not PostgresException ? inner : error;
        return cause is AuthenticationException { InnerException: AuthenticationException or IOException }
            ? cause.InnerException : cause;
    }

    /// <summary>
    /// Whether the exported snapshot no longer exists. The SQLSTATE varies by version and is not unique.
    /// </summary>
    private static bool IsSnapshotLost(Exception error) =>
        Routine(error) is "ImportSnapshot" or "SetTransactionSnapshot"
        && SqlState(error) is "22023" or "42704" or "55000";

    /// <summary>
    /// The source also retries a slot in use (55006) and an internal error. A slot or publication dropped during
    /// streaming (42704) counts too, because the next start detects and handles that gap.
    /// </summary>
    private static bool IsRetriableState(string state, Exception error) =>
        TransientErrors.OfPostgres(state, error.Message) || state is "55006" or "XX000" or "42704";
}
