using System.CommandLine;
using System.Net;
using System.Text;
using Millrace.Base.Config;
using Millrace.Commands.Answers;
using Millrace.Commands.Cdc;
using Millrace.Commands.Options;
using Millrace.Configuration;
using Millrace.Streams.Postgres;
using Npgsql;

namespace Millrace.Commands.Sql;

/// <summary>A connection to a server's SQL port, with the login and the certificates of the client's profile.</summary>
internal sealed class SqlServerConnection(NpgsqlDataSource source, NpgsqlConnection connection) : IAsyncDisposable
{
    private const string Local = "127.0.0.1:9432";

    private static readonly Option<string?> Server = new("--sql")
    {
        Description = $"The server's SQL port; sql.address of the profile, or {Local}. [$MILLRACE_SQL_ADDRESS]",
        HelpName = "HOST:PORT",
    };

    private static readonly Option<string?> Authority = new("--sql-ca")
    {
        Description = "Use TLS and trust these CA certificates, instead of the profile's truststore.",
        HelpName = "FILE",
    };

    public static void AddTo(Command command)
    {
        command.Options.Add(Server);
        command.Options.Add(Authority);
        ClusterOptions.AddProfileTo(command);
    }

    /// <exception cref="UsageException">The address, the profile or a certificate cannot be used.</exception>
    /// <exception cref="NpgsqlException">The server is unreachable, or refuses the login.</exception>
    public static async Task<SqlServerConnection> OpenAsync(ParseResult arguments)
    {
        // The server parses the text; Npgsql would take @name for a parameter.
        AppContext.SetSwitch("Npgsql.EnableSqlRewriting", false);
        var source = SourceOf(arguments);
        var connection = source.CreateConnection();
        connection.Notice += (_, it) => Console.Error.WriteLine(
            it.Notice.InvariantSeverity == "NOTICE" ? it.Notice.MessageText : $"Warning: {it.Notice.MessageText}");
        await connection.OpenAsync();
        return connection.PostgresParameters.ContainsKey("millrace_version") ? new(source, connection)
            : throw new UsageException($"{connection.Host}:{connection.Port} is not a Millrace server. Give --sql.");
    }

    /// <summary>Runs one statement. All columns are read as text.</summary>
    /// <exception cref="NpgsqlException">The statement has failed, or the connection is lost.</exception>
    public async Task ReadAsync(string statement, Func<NpgsqlDataReader, Task> read, CancellationToken cancellation)
    {
        await using var command = new NpgsqlCommand(statement, connection) { AllResultTypesAreUnknown = true };
        await using var reader = await command.ExecuteReaderAsync(cancellation);
        try
        {
            await read(reader);
        }
        catch (Exception failure) when (failure is IOException or OperationCanceledException && !reader.IsClosed)
        {
            // Closing the reader would wait for the end of a subscription.
            command.Cancel();
            await reader.CloseAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }
    }

    public async IAsyncEnumerable<string?[]> RowsAsync(string statement)
    {
        var rows = new List<string?[]>();
        await ReadAsync(statement, async reader =>
        {
            while (await reader.ReadAsync())
                rows.Add(RowOf(reader));
        }, CancellationToken.None);
        foreach (var row in rows)
            yield return row;
    }

    public static string?[] RowOf(NpgsqlDataReader reader) =>
        [.. Enumerable.Range(0, reader.FieldCount).Select(i => reader.IsDBNull(i) ? null : reader.GetString(i))];

    public async ValueTask DisposeAsync()
    {
        await connection.DisposeAsync();
        await source.DisposeAsync();
    }

    private static NpgsqlDataSource SourceOf(ParseResult arguments)
    {
        var properties = ClusterOptions.Read(arguments);
        var address = arguments.GetValue(Server) ?? Terminal.Variable("MILLRACE_SQL_ADDRESS")
            ?? properties.GetValueOrDefault("sql.address", Local);
        if (HostPort.Parse(address) is not (var host, > 0 and var port))
            throw new UsageException($"--sql {address}: give it as HOST:PORT, such as {Local}.");
        var usesTls = properties.GetValueOrDefault("security.protocol", "")
            .EndsWith("SSL", StringComparison.OrdinalIgnoreCase);
        if (arguments.GetValue(Authority) is { } file)
        {
            properties.Remove("ssl.ca.location");
            (properties["ssl.truststore.location"], usesTls) = (file, true);
        }

        var settings = ServerHttp.SettingsOf(properties, usesTls);
        var login = settings.HttpAuthorization() is not { } header ? ["millrace", ""] : header.Scheme == "Basic"
            ? Encoding.UTF8.GetString(Convert.FromBase64String(header.Parameter!)).Split(':', 2)
            : throw new UsageException("The SQL port takes no tokens. Use a profile with a password or a certificate.");
        var isLocal = host == "localhost" || (IPAddress.TryParse(host, out var ip) && IPAddress.IsLoopback(ip));
        var builder = new NpgsqlDataSourceBuilder(new NpgsqlConnectionStringBuilder
        {
            Host = host,
            Port = port,
            Database = PgConnection.Database,
            Username = login[0],
            Password = login[1],
            ApplicationName = PgConnection.OwnClient,
            Pooling = false,
            Timeout = 60,
            CommandTimeout = 0,
            CancellationTimeout = 30_000,
            GssEncryptionMode = GssEncryptionMode.Disable,
            SslMode = usesTls ? SslMode.Require : isLocal ? SslMode.Prefer : SslMode.Disable,
            RequireAuth = usesTls || isLocal ? null : "ScramSHA256,None",
        }.ConnectionString);
        builder.ConfigureTypeLoading(it => it.EnableTypeLoading(false));
        if (usesTls)
        {
            builder.UseSslClientAuthenticationOptionsCallback(options =>
            {
                var own = settings.Tls(host);
                options.ClientCertificateContext = own.ClientCertificateContext;
                options.CertificateChainPolicy = own.CertificateChainPolicy;
                options.RemoteCertificateValidationCallback = own.RemoteCertificateValidationCallback;
            });
        }

        return builder.Build();
    }
}
