using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Confluent.Kafka;
using Millrace.Broker.Io.Tls;
using Millrace.Connect.Config;
using Millrace.Connect.Http.Requests;
using Millrace.Connect.Http.Search;
using Millrace.Connect.Jdbc;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.MySql;
using Millrace.Connect.Jdbc.Postgres;
using Millrace.Connect.Jdbc.SqlServer;
using Millrace.Connect.Mongo;
using Millrace.Connect.Mongo.Native;
using Millrace.Connect.Mongo.Source;
using Millrace.Connect.MySql.Sessions;
using Millrace.Connect.MySql.Sessions.Io;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Sessions.Io;
using Millrace.Connect.Redis;
using Millrace.Connect.Runtime;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Connect.SqlServer;
using Millrace.Connect.SqlServer.Config;
using Millrace.Connect.SqlServer.Driver;
using Millrace.Core.Configs;
using Millrace.Credentials.Http;
using Millrace.Schemas.Lookup;
using Millrace.Shared;
using MongoDB.Driver;
using KafkaSettings = Millrace.Client.ClientSettings;
using SqlServerSession = Millrace.Connect.SqlServer.Driver.Session;

namespace Millrace.Integration.Security.Stores;

/// <summary>Makes each component that takes a keystore and a truststore connect to a port of localhost.</summary>
internal sealed class StoreUsers(StoreFiles files, int port, CancellationToken cancellation)
{
    public const string JdbcPostgres = "the JDBC connectors with PostgreSQL";
    public const string JdbcMySql = "the JDBC connectors with MySQL";
    public const string JdbcSqlServer = "the JDBC connectors with SQL Server";
    public const string SqlServerSource = "the SQL Server source";
    private const string IdentityClient = "the client of an identity provider";
    private const string RegistryTokens = "the registry's client at its token endpoint";
    private const string Host = "localhost";

    public static IReadOnlyDictionary<string, Func<StoreUsers, Task>> All { get; } =
        new Dictionary<string, Func<StoreUsers, Task>>
        {
            ["a node"] = users => users.NodeAsync(),
            ["the Kafka client"] = users => users.SendAsync(users.Client().Tls(Host)),
            ["librdkafka"] = users => users.LibrdkafkaAsync(),
            ["the registry's client"] = users => users.RegistryAsync(),
            [RegistryTokens] = users => users.RegistryTokenAsync(),
            ["the PostgreSQL source"] = users => users.PostgresAsync(),
            ["the MySQL source"] = users => users.MySqlAsync(),
            ["the MongoDB source"] = users => users.MongoAsync(),
            ["MongoDB's own source"] = users => users.NativeMongoAsync(),
            ["the MongoDB sink"] = users => users.MongoSinkAsync(),
            ["the Redis sink"] = users => users.RedisAsync(),
            ["the search sink"] = users => users.SearchAsync(),
            ["the HTTP sink"] = users => users.HttpAsync(),
            [JdbcPostgres] = users => users.JdbcPostgresAsync(),
            [JdbcMySql] = users => users.JdbcMySqlAsync(),
            [JdbcSqlServer] = users => users.JdbcSqlServerAsync(),
            [SqlServerSource] = users => users.SqlServerAsync(),
            [IdentityClient] = users => users.TokenAsync(),
        };

    private string Url => $"https://{Host}:{port}";

    public static bool HasKeystore(string name) =>
        name is not (IdentityClient or RegistryTokens or JdbcSqlServer or SqlServerSource);

    private static ConnectorConfig Validated(IConnectorPlugin plugin, Dictionary<string, string> properties) =>
        plugin.Validate(new Dictionary<string, string>(properties)
        {
            ["name"] = "stores",
            ["connector.class"] = plugin.GetType().Name,
        });

    private KafkaSettings Client() =>
        new($"{Host}:{port}", new Dictionary<string, string>(files.AsKafkas()) { ["security.protocol"] = "SSL" });

    private Task NodeAsync() =>
        SendAsync(new TlsSettings(new ListenerConfig("SSL", files.AsKafkas()), null).ToServer(Host, new TlsVerdict()));

    private async Task LibrdkafkaAsync()
    {
        using var admin = new AdminClientBuilder(Client().ForLibrdkafka()).SetLogHandler((_, _) => { }).Build();
        await admin.DescribeClusterAsync().WaitAsync(cancellation);
    }

    private async Task RegistryAsync()
    {
        using var registry = new RegistryHttp(new Dictionary<string, string>(files.AsKafkas()) { ["url"] = Url });
        await registry.SendAsync(HttpMethod.Get, "subjects", null, cancellation);
    }

    private async Task RegistryTokenAsync()
    {
        using var registry = new RegistryHttp(new Dictionary<string, string>(files.AsKafkas())
        {
            ["url"] = Url,
            ["bearer.auth.credentials.source"] = "OAUTHBEARER",
            ["bearer.auth.issuer.endpoint.url"] = Url,
            ["bearer.auth.client.id"] = "id",
            ["bearer.auth.client.secret"] = "secret",
        });
        await registry.SendAsync(HttpMethod.Get, "subjects", null, cancellation);
    }

    private Task PostgresAsync()
    {
        var options = new SslClientAuthenticationOptions();
        var endpoint = new PostgresEndpoint(Host, port, "user", "", "database")
        {
            SslMode = "verify-full",
            SslRootCertificate = files.Truststore,
            SslCertificate = files.Keystore,
            SslPassword = StoreFiles.Password,
        };
        PostgresTls.Configure(options, endpoint, pinned: null);
        return SendAsync(options);
    }

    private Task MySqlAsync()
    {
        var endpoint = new MySqlEndpoint(Host, port, "user", "")
        {
            SslMode = "verify_identity",
            Truststore = files.Truststore,
            TruststorePassword = StoreFiles.Password,
            Keystore = files.Keystore,
            KeystorePassword = StoreFiles.Password,
        };
        return SendAsync(tls => MySqlTls.HandshakeAsync(tls, endpoint, cancellation));
    }

    private async Task MongoAsync()
    {
        var config = Validated(MongoSource.Create(), new(files.AsDebeziums("mongodb."))
        {
            ["topic.prefix"] = "stores",
            ["mongodb.connection.string"] = $"mongodb://{Host}:{port}/?tls=true",
        });
        using var client = new MongoClient(ClientSettings.Of(config));
        using var names = await client.ListDatabaseNamesAsync(cancellation);
    }

    private async Task NativeMongoAsync()
    {
        var config = Validated(NativeSource.Create(), MongoDbProperties());
        using var server = await NativeConnection.OpenAsync(config, cancellation);
    }

    private async Task MongoSinkAsync()
    {
        var config = Validated(
            new SinkPlugin(new MongoSink(MongoFlavor.MongoDb)), new(MongoDbProperties()) { ["topics"] = "stores" });
        using var mongo = await MongoConnection.OpenAsync(new MongoSettings(config, MongoFlavor.MongoDb), cancellation);
    }

    private Dictionary<string, string> MongoDbProperties() => new()
    {
        ["connection.uri"] = $"mongodb://{Host}:{port}/?tls=true",
        ["database"] = "stores",
        ["connection.ssl.truststore"] = files.Truststore,
        ["connection.ssl.truststorePassword"] = StoreFiles.Password,
        ["connection.ssl.keystore"] = files.Keystore,
        ["connection.ssl.keystorePassword"] = StoreFiles.Password,
    };

    private Task RedisAsync()
    {
        var config = Validated(new SinkPlugin(new RedisSink(RedisFlavor.Confluent)), new()
        {
            ["topics"] = "stores",
            ["redis.hosts"] = $"{Host}:{port}",
            ["redis.ssl.enabled"] = "true",
            ["redis.ssl.keystore.path"] = files.Keystore,
            ["redis.ssl.keystore.password"] = StoreFiles.Password,
            ["redis.ssl.truststore.path"] = files.Truststore,
            ["redis.ssl.truststore.password"] = StoreFiles.Password,
        });
        return SendAsync(new RedisSettings(config).Options().SslClientAuthenticationOptions!(Host));
    }

    private async Task SearchAsync()
    {
        var config = Validated(new SinkPlugin(new SearchSink()),
            new(files.AsKafkas("elastic.https.")) { ["topics"] = "stores", ["connection.url"] = Url });
        using var client = new SearchClient(new SearchSettings(config));
        await client.UuidsAsync("stores", cancellation);
    }

    private async Task HttpAsync()
    {
        var config = Validated(new SinkPlugin(new HttpSink()),
            new(files.AsKafkas("https.")) { ["topics"] = "stores", ["http.api.url"] = Url });
        using var api = new HttpApi(config);
        await api.SendAsync(() => new HttpRequestMessage(HttpMethod.Get, Url), cancellation);
    }

    private async Task JdbcPostgresAsync()
    {
        await using var source = NpgsqlDatabase.SourceOf(Driver("postgresql", "sslmode=verify-full"
            + $"&sslrootcert={files.Truststore}&sslcert={files.Keystore}&sslpassword={StoreFiles.Password}"));
        await using var connection = await source.OpenConnectionAsync(cancellation);
    }

    private async Task JdbcMySqlAsync()
    {
        var driver = Driver("mysql", "sslMode=VERIFY_IDENTITY"
            + $"&trustCertificateKeyStoreUrl=file:{files.Truststore}&trustStorePassword={StoreFiles.Password}"
            + $"&clientCertificateKeyStoreUrl=file://{files.Keystore}&keyStorePassword={StoreFiles.Password}");
        await using var connection = new MySqlConnector.MySqlConnection(driver.ConnectionString);
        connection.Use(driver.Stores);
        await connection.OpenAsync(cancellation);
    }

    /// <summary>With encrypt=strict, TLS begins before the first message of TDS.</summary>
    private async Task JdbcSqlServerAsync()
    {
        var settings = Jdbc($"sqlserver://{Host}:{port};databaseName=stores;encrypt=strict"
            + $";trustStore={files.Truststore};trustStorePassword={StoreFiles.Password}");
        await using var database = new SqlServerDatabase(settings, new DriverProcess(MillraceServer.Program));
        await database.OpenAsync(cancellation);
    }

    private async Task SqlServerAsync()
    {
        var config = Validated(SqlServerPlugin.Create(), new()
        {
            ["topic.prefix"] = "stores",
            ["database.hostname"] = Host,
            ["database.port"] = $"{port}",
            ["database.user"] = "user",
            ["database.names"] = "stores",
            ["database.encrypt"] = "strict",
            ["driver.trustStore"] = files.Truststore,
            ["driver.trustStorePassword"] = StoreFiles.Password,
        });
        await using var session = await SqlServerSession.OpenAsync(new DriverProcess(MillraceServer.Program),
            SqlServerProperties.ConnectionString(config), SqlServerProperties.TruststoreOf(config), cancellation);
    }

    private DriverSettings Driver(string product, string parameters) =>
        Jdbc($"{product}://{Host}:{port}/stores?{parameters}").Driver;

    private static JdbcSettings Jdbc(string url) => new(
        Validated(new SinkPlugin(new JdbcSink(JdbcFlavor.Debezium)), new()
        {
            ["topics"] = "stores",
            ["connection.url"] = $"jdbc:{url}",
            ["connection.username"] = "user",
        }), JdbcFlavor.Debezium);

    private Task<string> TokenAsync() => new IdentityProvider(new Uri(Url), files.Truststore, StoreFiles.Password)
        .TokensOf(new OAuthClient("id", "secret")).GetAsync(cancellation);

    private Task SendAsync(SslClientAuthenticationOptions options) =>
        SendAsync(tls => tls.AuthenticateAsClientAsync(options, cancellation));

    /// <summary>Sends a byte, and waits until the server closes the connection.</summary>
    private async Task SendAsync(Func<SslStream, Task> handshake)
    {
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, port, cancellation);
        await using var tls = new SslStream(client.GetStream());
        await handshake(tls);
        await tls.WriteAsync(new byte[1], cancellation);
        await tls.CopyToAsync(Stream.Null, cancellation);
    }
}
