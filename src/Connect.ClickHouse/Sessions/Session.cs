using System.Runtime.CompilerServices;
using System.Security.Authentication;
using System.Text;
using System.Text.Json;
using ClickHouse.Driver;
using ClickHouse.Driver.ADO;
using Millrace.Connect.ClickHouse.Config;
using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using Millrace.Credentials.Certificates;
using Millrace.Credentials.Http;
using static Millrace.Connect.ClickHouse.Config.ClickHouseProperties;

namespace Millrace.Connect.ClickHouse.Sessions;

/// <summary>
/// Requests to one database. A refusal is a <see cref="ConnectorException"/>, unless it may pass. Thread-safe.
/// </summary>
internal sealed class Session : IDisposable
{
    private const int MaxMessageLength = 600;
    private const int DefaultMaxQuerySize = 256 << 10;

    private readonly HttpClient _http;
    private readonly ClickHouseClient _client;
    private bool? _waitsForInactive;

    public Session(ConnectorConfig config)
    {
        Settings = new ClickHouseSettings(config);
        _http = HttpClientOf(config);
        _client = new ClickHouseClient(new ClickHouseClientSettings
        {
            Protocol = config[Ssl] ? "https" : "http",
            Host = config[Hostname],
            Port = (ushort)config[Port],
            Username = config[Username],
            Password = config[Password],
            HttpClient = _http,
            UseCompression = false,
            CustomSettings = Settings.OfRequests,
        });
    }

    public ClickHouseSettings Settings { get; }

    public string DatabaseName => Settings.Config[Database];

    public string Qualified(string table) => $"{SqlText.Quoted(DatabaseName)}.{SqlText.Quoted(table)}";

    /// <summary>Runs a statement, and returns its output.</summary>
    public Task<byte[]> RunAsync(string sql, CancellationToken cancellation) => RunAsync(sql, [], cancellation);

    /// <summary>
    /// Runs DDL. By default a Replicated database waits for all replicas, and fails after minutes if one is down. A
    /// server before 24.3 cannot be told otherwise.
    /// </summary>
    public async Task DefineAsync(string sql, CancellationToken cancellation)
    {
        const string OutputMode = "distributed_ddl_output_mode";
        _waitsForInactive ??= !Settings.OfRequests.ContainsKey(OutputMode) && await ScalarAsync<bool>(
            $"toBool({SqlText.Version} >= [24, 3] AND getSetting('{OutputMode}') = 'throw')", rest: "", cancellation);
        await RunAsync(sql, _waitsForInactive == true ? new() { [OutputMode] = "none_only_active" } : [], cancellation);
    }

    /// <summary>Runs an ALTER TABLE without SETTINGS, and waits until the active replicas have applied it.</summary>
    public async Task AlterAsync(string sql, CancellationToken cancellation)
    {
        const string Waits = "alter_sync = 2, mutations_sync = 2, replication_wait_for_inactive_replica_timeout = 0";
        try
        {
            await DefineAsync($"{sql} SETTINGS {Waits}", cancellation);
        }
        catch (SinkUnavailableException e) when (e.InnerException is ClickHouseServerException refusal
            && ServerErrors.KindOf(refusal) == ServerError.InactiveReplicas)
        {
            // The change is in the table's replication log, from which a replica takes it when it returns.
        }
    }

    /// <summary>Runs a query whose columns have the names of the record's members.</summary>
    public async Task<List<T>> QueryAsync<T>(string sql, CancellationToken cancellation)
    {
        var lines = Encoding.UTF8.GetString(await RunAsync($"{sql} FORMAT JSONEachRow", cancellation));
        try
        {
            return [.. lines.Split('\n', StringSplitOptions.RemoveEmptyEntries)
                .Select(line => JsonSerializer.Deserialize<T>(line, JsonSerializerOptions.Web)!)];
        }
        catch (JsonException e)
        {
            throw new SinkUnavailableException("the response is not ClickHouse's; check the host and the port", e);
        }
    }

    /// <summary>Returns a value from the first row of a query.</summary>
    /// <param name="rest">What follows the expression.</param>
    public async Task<T?> ScalarAsync<T>(string expression, string rest, CancellationToken cancellation) =>
        await QueryAsync<Scalar<T>>($"SELECT {expression} AS millraceValue {rest}", cancellation) is [var first, ..]
            ? first.MillraceValue
            : default;

    public async IAsyncEnumerable<string> LinesAsync(
        string sql, [EnumeratorCancellation] CancellationToken cancellation)
    {
        using var result = await TranslatedAsync(_client.ExecuteRawResultAsync(sql, null, cancellation));
        using var lines = new StreamReader(await result.ReadAsStreamAsync());
        while (await lines.ReadLineAsync(cancellation) is { } line)
            yield return line;
    }

    /// <param name="insert">The statement with its rows.</param>
    /// <param name="token">A table that deduplicates ignores a second insert with this token.</param>
    public Task InsertAsync(ArraySegment<byte> insert, string? token, CancellationToken cancellation)
    {
        Dictionary<string, object> settings = token is null ? [] : new()
        {
            ["insert_deduplication_token"] = token,
            ["insert_deduplicate"] = 1,
        };
        if (Settings.Config[ExactlyOnce])
            settings["async_insert"] = 0;
        return PostAsync(insert, settings, cancellation);
    }

    public void Dispose()
    {
        _client.Dispose();
        _http.Dispose();
    }

    private static HttpClient HttpClientOf(ConnectorConfig config)
    {
        try
        {
            return config.Context.Http.Create(new HttpOptions
            {
                Timeout = TimeSpan.FromMilliseconds(config[TimeoutMs]),
                ConnectTimeout = TimeSpan.FromSeconds(config[ConnectSeconds]),
                MaxResponseBytes = 1 << 30,
                Truststore = new Truststore(config.Tls(TruststoreLocation), config.Tls(TruststorePassword)),
                Keystore = new Keystore(config.Tls(KeystoreLocation), config.Tls(KeystorePassword)),

                // The server closes an idle connection after 10 seconds, which would fail a request that is under way.
                Adjust = handler => handler.PooledConnectionIdleTimeout = TimeSpan.FromSeconds(5),
            });
        }
        catch (CertificateException wrong)
        {
            throw new ConnectorException(wrong);
        }
    }

    private Task<byte[]> RunAsync(string sql, Dictionary<string, object> settings, CancellationToken cancellation)
    {
        var text = Encoding.UTF8.GetBytes(sql);
        if (text.Length >= DefaultMaxQuerySize)
            settings["max_query_size"] = text.Length + 1;
        return PostAsync(text, settings, cancellation);
    }

    private async Task<byte[]> PostAsync(
        ArraySegment<byte> body, Dictionary<string, object> settings, CancellationToken cancellation)
    {
        using var stream = new MemoryStream(body.Array!, body.Offset, body.Count);
        using var response = await TranslatedAsync(_client.PostStreamAsync(
            null, stream, isCompressed: false, cancellation, new QueryOptions { CustomSettings = settings }));
        return await response.Content.ReadAsByteArrayAsync(cancellation);
    }

    private async Task<T> TranslatedAsync<T>(Task<T> request)
    {
        try
        {
            return await request;
        }
        catch (HttpRequestException e) when (e.InnerException is AuthenticationException)
        {
            throw new ConnectorException($"the TLS handshake with ClickHouse failed: {e.GetBaseException().Message}",
                "check the port and the truststore. For HTTP, give sslmode=disable in a URL, or ssl=false", e);
        }
        catch (ClickHouseServerException e)
        {
            // What follows the name of a constraint has the row's values, which may be secret.
            var message = e.Message.Split("Column values:")[0].ReplaceLineEndings(" ").Trim();
            var problem = $"ClickHouse responded: {message[..Math.Min(message.Length, MaxMessageLength)]}";
            var database = SqlText.Quoted(DatabaseName);
            throw ServerErrors.KindOf(e) switch
            {
                ServerError.Transient or ServerError.InactiveReplicas => new SinkUnavailableException(problem, e),
                ServerError.Denied when message.Contains("grant TABLE ENGINE", StringComparison.Ordinal) =>
                    new ConnectorException(problem, "run GRANT TABLE ENGINE ON that engine TO the user", e),
                ServerError.Denied =>
                    new ConnectorException(problem, $"check the login, and its grants on {database}.*", e),
                ServerError.NoDatabase => new ConnectorException(problem, $"run CREATE DATABASE {database}", e),
                ServerError.UnequalArrays => new ConnectorException(problem, "give the arrays names without a dot, "
                    + "or create the table again with SETTINGS share_nested_offsets = 0", e),
                _ when ServerErrors.IsOfReservedName(e) => new ConnectorException(problem, "rename the column in the "
                    + "source, or leave it out with a pipeline's --exclude-columns or a ReplaceField transform", e),
                _ => new ConnectorException(problem, "check the table and its materialized views in ClickHouse", e),
            };
        }
    }

    private sealed record Scalar<T>(T MillraceValue);
}
