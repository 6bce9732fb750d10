using System.Data;
using System.Net.Sockets;
using Millrace.Base;
using Millrace.Base.Config;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Protocol.Sasl;
using Npgsql;

namespace Millrace.Connect.Postgres.Sessions.Io;

/// <summary>Opens Npgsql's sessions with the same server, TLS, authentication and <see cref="SessionSettings"/> as a
/// <see cref="ReplicationConnection"/>.</summary>
internal static class SqlSession
{
    private const ConnectionState Awaiting = ConnectionState.Executing | ConnectionState.Fetching;

    private const string LimitSql = """
        SELECT least(nullif(rolconnlimit, -1), nullif(datconnlimit, -1)) FROM pg_roles, pg_database
        WHERE rolname = session_user AND NOT rolsuper AND datname = current_database()
        """;

    /// <param name="endpoint">The server; of a list, the primary is used.</param>
    /// <param name="applicationName">Names the session in pg_stat_activity.</param>
    /// <param name="timeoutSeconds">The command timeout; 0 for none.</param>
    /// <param name="cancellation">Cancels the wait for the server.</param>
    /// <exception cref="NpgsqlException">The session cannot be opened; see <see cref="PostgresErrors"/>.</exception>
    public static async Task<NpgsqlConnection> OpenAsync(
        PostgresEndpoint endpoint, string applicationName, int timeoutSeconds, CancellationToken cancellation)
    {
        var connection = new NpgsqlConnection();
        await OpenAsync(connection, endpoint, applicationName, timeoutSeconds, cancellation);
        return connection;
    }

    /// <summary>Opens a session on a connection object that the caller has created.</summary>
    public static async Task OpenAsync(NpgsqlConnection connection, PostgresEndpoint endpoint, string applicationName,
        int timeoutSeconds, CancellationToken cancellation)
    {
        // Npgsql keeps the catalog of types, about 250 KB, for each connection string until the process ends.
        var loginName = ViewSessions.WithoutId(applicationName);
        try
        {
            var (_, permit) = await SessionBudget.AdmitAsync(endpoint with { Replicates = false }, applicationName,
                () => EnterAsync(connection, endpoint, loginName, timeoutSeconds, cancellation), cancellation);
            if (permit is not null)
            {
                ReleaseAtClose(connection, permit);
                long process = connection.ProcessID;
                permit.AwaitingId = () => (connection.FullState & Awaiting) != 0 ? process : null;
            }
            if (loginName != applicationName)
                await QueryAsync($"SET application_name = {PostgresEndpoint.Literal(applicationName)}");
            if (endpoint.IsProbe)
                return;
            await SessionSettings.ApplyAsync(connection.PostgreSqlVersion.Major, EncodingName(connection), QueryAsync);
            if (SessionBudget.Of(endpoint) is { } budget)
            {
                await using var limit = new NpgsqlCommand(LimitSql, connection);
                budget.NoteServersLimit(await limit.ExecuteScalarAsync(cancellation) as int?);
            }
        }
        catch (Exception e)
        {
            await connection.CloseAsync();
            if (e is NpgsqlException or OperationCanceledException)
                throw;
            throw new NpgsqlException(e.Message, e);
        }

        async Task<string?> QueryAsync(string sql)
        {
            await using var command = new NpgsqlCommand(sql, connection);
            return await command.ExecuteScalarAsync(cancellation) as string;
        }
    }

    /// <summary>The encoding of an open session's database; null if its text needs no conversion here.</summary>
    public static ServerEncoding? EncodingOf(NpgsqlConnection connection) =>
        ServerEncodings.Find(EncodingName(connection), connection.PostgreSqlVersion.Major);

    /// <summary>Runs the SQL of a property, if it is set. A server error is only logged.</summary>
    public static async Task TryAsync(NpgsqlConnection connection, ConnectorConfig config, StringSetting property,
        Action<Notice> log, CancellationToken cancellation)
    {
        if (config[property] is not { Length: > 0 } sql)
            return;
        try
        {
            await using var command = new NpgsqlCommand(sql, connection);
            await command.ExecuteNonQueryAsync(cancellation);
        }
        catch (PostgresException e)
        {
            log($"{property.As("property")} was refused: {e.MessageText.As("e_message_text")} ({e.SqlState})");
        }
    }

    private static string EncodingName(NpgsqlConnection connection) =>
        connection.PostgresParameters.GetValueOrDefault("server_encoding", "UTF8");

    /// <summary>Npgsql also reports a connection that breaks or is disposed as closed.</summary>
    private static void ReleaseAtClose(NpgsqlConnection connection, SessionPermit permit)
    {
        connection.StateChange += Release;

        void Release(object sender, StateChangeEventArgs change)
        {
            connection.StateChange -= Release;
            permit.Dispose();
        }
    }

    /// <summary>Finds the server and logs in. Its probes come one after the other, so one permit covers all.</summary>
    private static async Task<NpgsqlConnection> EnterAsync(NpgsqlConnection connection, PostgresEndpoint endpoint,
        string applicationName, int timeoutSeconds, CancellationToken cancellation)
    {
        var login = await endpoint.ForLoginAsync(cancellation);
        var server = await PrimaryServer.FindAsync(login with { Budget = null }, cancellation);

        // Npgsql cannot bind to every kind of certificate, and would then log in without binding. So a bound login
        // of our own proves that the certificate is the server's, and Npgsql accepts only that certificate.
        var pinned = server.Authentication.RequiresBinding ? await ProbeAsync(server, cancellation) : null;
        if (pinned is not null && !server.VerifiesServer)
            server = server with { SslMode = "require", SslRootCertificate = "" };
        connection.SslClientAuthenticationOptionsCallback = tls => PostgresTls.Configure(tls, server, pinned);
        await LogInAsync(connection, server, s => s.NpgsqlSettings(applicationName, timeoutSeconds), cancellation);
        return connection;
    }

    /// <summary>Logs in with the password normalized by <see cref="SaslPrep"/>, then with the original.</summary>
    private static async Task LogInAsync(NpgsqlConnection connection, PostgresEndpoint server,
        Func<PostgresEndpoint, string> settingsOf, CancellationToken cancellation)
    {
        var prepared = server with { Password = SaslPrep.Of(server.Password) };
        try
        {
            try
            {
                await ConnectAsync(connection, settingsOf(prepared), cancellation);
            }
            catch (PostgresException e) when (prepared != server && e.SqlState is ("28P01" or "28000"))
            {
                await ConnectAsync(connection, settingsOf(server), cancellation);
            }
        }
        catch (NpgsqlException e) when (e is PostgresException { SqlState: "28000" }
            or (not PostgresException and { InnerException: not (SocketException or TimeoutException) }))
        {
            // Npgsql reports a refused login like a lost connection, and with sslmode=prefer only the error of its
            // attempt without TLS. Our own login fails with the cause.
            await ProbeAsync(server, cancellation);
            throw;
        }
    }

    /// <summary>Npgsql reads the catalog before the session can lift a timeout. If that read times out, the start-up
    /// message lifts it; not always, because connection poolers refuse such options.</summary>
    private static async Task ConnectAsync(NpgsqlConnection connection, string settings, CancellationToken cancellation)
    {
        var builder = new NpgsqlConnectionStringBuilder(settings);

        // With a token as its password, each login would have a connection string of its own.
        var password = builder.Password ?? "";
        builder.Password = null;
#pragma warning disable CS0618 // Its successor needs a data source, which would read the catalog for each session.
        connection.ProvidePasswordCallback = (_, _, _, _) => password;
#pragma warning restore CS0618
        while (true)
        {
            try
            {
                connection.ConnectionString = builder.ConnectionString;
                await connection.OpenAsync(cancellation);
                return;
            }
            catch (PostgresException e) when (OptionAgainst(e) is { } option
                && builder.Options?.Contains(option, StringComparison.Ordinal) != true)
            {
                builder.Options += option;
            }
        }

        static string? OptionAgainst(PostgresException error) => error.SqlState switch
        {
            "57014" => " -c statement_timeout=0",
            "25P04" => " -c transaction_timeout=0",
            _ => null,
        };
    }

    /// <summary>Logs in with our own client; returns the server's certificate, if it has shown one.</summary>
    private static async Task<byte[]?> ProbeAsync(PostgresEndpoint server, CancellationToken cancellation)
    {
        await using var probe = await ReplicationConnection.OpenAsync(
            server with { Replicates = false }, "millrace", cancellation);
        return probe.ServerCertificate?.RawData;
    }
}
