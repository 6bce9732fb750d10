using System.Text.Json;
using System.Text.Json.Nodes;
using Confluent.Kafka;
using Millrace.Integration.Connect;
using Millrace.Integration.MySql.Connector;
using Millrace.Integration.Sinks.Jdbc;
using Millrace.Integration.Sinks.Relays;
using Millrace.Integration.Sinks.Stores;
using Millrace.Shared;
using static System.StringComparison;

namespace Millrace.Integration.Sql;

/// <summary>A view's sinks must hold what PostgreSQL answers to the view's query. MILLRACE_SEED varies both.</summary>
public sealed class ViewSinkTests(Servers servers) : IAsyncLifetime
{
    private const int Rounds = 5, TransactionsPerRound = 8;

    private static readonly int Seed = int.Parse(Environment.GetEnvironmentVariable("MILLRACE_SEED") ?? "1", null);

    private readonly string _name = "k" + Guid.NewGuid().ToString("N")[..8];
    private readonly RandomShop _shop = new(new Random(Seed));
    private MillraceServer _server = null!;
    private RedisTarget _redis = null!;
    private SqlOverPort _sql = null!;
    private SqlOverPort _postgres = null!;

    public async ValueTask InitializeAsync()
    {
        servers.Require();
        await servers.Postgres.SqlAsync("postgres", $"CREATE ROLE {_name} LOGIN REPLICATION");
        await servers.Postgres.CreateDatabaseAsync(_name, $"OWNER {_name}");
        _postgres = await SqlOverPort.OpenAsync($"{servers.Postgres.ConnectionString(_name)};Username={_name}");
        await _postgres.RunAsync(RandomShop.Tables);
        _redis = await StoreTarget.StartAsync(new RedisTarget(type: "STRING"));
        var port = FreePort.Next();
        _server = await MillraceServer.Start("--sql", $"127.0.0.1:{port}");
        _sql = await SqlOverPort.OpenAsync(port);
        await _sql.RunAsync($"CREATE SOURCE {_name} FROM 'postgresql://{_name}@127.0.0.1:{servers.Postgres.Port}/"
            + $"{_name}' FOR TABLES (customers, orders, lines)");
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var part in new IAsyncDisposable?[] { _sql, _postgres, _server, _redis }.OfType<IAsyncDisposable>())
            await part.DisposeAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task TheSinksOfRandomViewsEqualPostgres(bool declaresKeys)
    {
        var views = (declaresKeys ? _shop.DeclaredViews() : _shop.InferredViews()).Index()
            .ToDictionary(it => $"v{it.Index}", it => it.Item);
        foreach (var (name, view) in views)
        {
            TestContext.Current.TestOutputHelper!.WriteLine($"MILLRACE_SEED={Seed}, {name}: {view}");
            await _postgres.RunAsync(
                $"CREATE TABLE {name} AS {view.Query} WITH NO DATA; ALTER TABLE {name} ADD PRIMARY KEY (id)");
            await _sql.RunAsync($"CREATE MATERIALIZED VIEW {name} {view.Options} AS {view.Query}");
            await _sql.RunAsync($"{ToRedis(name, "id")}; {ToPostgres(name, "id")}");
        }
        for (var round = 0; round < Rounds; round++)
        {
            for (var i = 0; i < TransactionsPerRound; i++)
                await _postgres.RunAsync(_shop.Transaction());
            foreach (var (name, view) in views)
            {
                await AwaitRowsAsync(view.Query, () => InRedisAsync(name));
                await AwaitRowsAsync(view.Query, () => _postgres.RunAsync($"TABLE {name}"));
            }
        }
        foreach (var sink in new[] { "v2_cache", "v2_table" })
            Assert.Contains("\"differences\":0", await VerifyAsync(sink), Ordinal);
    }

    [Fact]
    public async Task AKeyThatCannotBeKeptIsRefused()
    {
        await _sql.RunAsync("""
            CREATE MATERIALIZED VIEW sums AS SELECT customer, code, sum(cents) FROM orders GROUP BY 1, 2;
            CREATE MATERIALIZED VIEW wide WITH (key = 'id, name') AS SELECT id, name FROM customers
            """);
        Assert.Contains("several rows may share", await _sql.FailsAsync(ToRedis("sums", "code")), Ordinal);
        Assert.Contains("key, (customer, code)", await _sql.FailsAsync(ToPostgres("sums", "code")), Ordinal);
        Assert.Contains("which lacks \"sum\"", await _sql.FailsAsync(ToRedis("sums", "sum")), Ordinal);
        Assert.Contains("from each record's value",
            await _sql.FailsAsync(ToPostgres("sums", "customer,code", "record_value")), Ordinal);
        string[] others =
        [
            "'ElasticsearchSinkConnector', connection.url = 'http://TARGET', transforms = 'id', transforms.id.type = "
                + "'org.apache.kafka.connect.transforms.ExtractField$Key', transforms.id.field = 'code'",
            "'IcebergSinkConnector', iceberg.catalog.uri = 'http://TARGET', iceberg.tables = 'a.b', "
                + "'iceberg.tables.upsert-mode-enabled' = true, 'iceberg.table.a.b.id-columns' = 'code'",
            "'MongoSinkConnector', connection.uri = 'mongodb://TARGET', database = 'a', document.id.strategy = "
                + "'com.mongodb.kafka.connect.sink.processor.id.strategy.ProvidedInKeyStrategy'",
        ];
        foreach (var sink in others.Select(it => it.Replace("TARGET", _server.Http, Ordinal)))
            Assert.Contains("cannot keep the rows",
                await _sql.FailsAsync($"CREATE SINK other FROM sums WITH (connector.class = {sink})"), Ordinal);
        Assert.Empty(await _sql.RunAsync("SHOW SINKS"));

        await _sql.RunAsync("CREATE TABLE pairs (a int, b int, PRIMARY KEY (a, b))");
        await _sql.RunAsync(ToRedis("pairs", "a"));
        Assert.Contains("the same (a) become one", _sql.Notices, Ordinal);

        await _sql.RunAsync(ToRedis("wide", "id"));
        Assert.Contains("the key of sink \"wide_cache\"", await _sql.FailsAsync(
            "CREATE OR REPLACE MATERIALIZED VIEW wide AS SELECT DISTINCT order_id AS id, sku AS name FROM lines"),
            Ordinal);
        Assert.Contains("Flink keeps no order", await _sql.FailsAsync("ALTER VIEW wide SET (engine = flink)"), Ordinal);
        using var admin = new AdminClientBuilder(new ClientConfig { BootstrapServers = _server.Bootstrap }).Build();
        await admin.CreatePartitionsAsync([new() { Topic = "wide", IncreaseTo = 2 }]);
        Assert.Contains("several partitions", await _sql.FailsAsync(ToPostgres("wide", "id")), Ordinal);
    }

    [Fact]
    public async Task FieldsThatContainTheKeyAreAcceptedWithANotice()
    {
        const string Notice = "finds rows by the key of \"named\" alone, (id)";
        const string Query = "SELECT id, name, count(*) FROM customers GROUP BY id, name";
        await _postgres.RunAsync("CREATE TABLE named (id int PRIMARY KEY, name text, count bigint)");
        await _sql.RunAsync($"CREATE MATERIALIZED VIEW named AS {Query}; {ToPostgres("named", "id,name")}");
        Assert.Contains(Notice, _sql.Notices, Ordinal);
        await AwaitRowsAsync(Query, () => _postgres.RunAsync("TABLE named"));

        // A plain connector lacks that property, and must not merge rows that only share the record's key.
        await _postgres.RunAsync("CREATE TABLE plain (LIKE named, PRIMARY KEY (id, name))");
        await _sql.RunAsync($"CREATE MATERIALIZED VIEW plain AS {Query}; "
            + ToPostgres("plain", "id,name").Replace("WITH (", "WITH ('record.key.is.unique' = false, ", Ordinal));
        await Poll.Until(() => _server.Errors.Contains("set record.key.is.unique=true", Ordinal), () => _server.Errors);

        await using var catalog = await new HttpTarget().StartAsync();
        catalog.Respond = (_, response) =>
        {
            response.StatusCode = 503;
            return "{}";
        };
        await _sql.RunAsync($"""
            CREATE SINK lake FROM named WITH (connector.class = 'IcebergSinkConnector',
                iceberg.catalog.uri = '{catalog.Url}', iceberg.tables = 'a.b',
                'iceberg.tables.upsert-mode-enabled' = true, 'iceberg.tables.default-id-columns' = 'id,name')
            """);
        Assert.Contains(Notice, _sql.Notices, Ordinal);
    }

    [Fact]
    public async Task ARedisKeyWithAFurtherColumnFollowsThatColumn()
    {
        const string Query = "SELECT id, name, count(*) AS detail FROM customers GROUP BY id, name";
        await _postgres.RunAsync("INSERT INTO customers (id, name) VALUES (901, 'ann'), (902, 'bob')");
        await _sql.RunAsync($"CREATE MATERIALIZED VIEW named AS {Query}; {ToRedis("named", "id}:${key.name")}");
        await AwaitRowsAsync(Query, () => InRedisAsync("named"));
        Assert.True(await _redis.Database.KeyExistsAsync("named:901:ann"));

        await _postgres.RunAsync("UPDATE customers SET name = 'an' WHERE id = 901");
        await _postgres.RunAsync("UPDATE customers SET name = 'anna' WHERE id = 901");
        await _postgres.RunAsync("DELETE FROM customers WHERE id = 902");

        await AwaitRowsAsync(Query, () => InRedisAsync("named"));
        Assert.True(await _redis.Database.KeyExistsAsync("named:901:anna"));
        Assert.Contains("\"differences\":0", await VerifyAsync("named_cache"), Ordinal);
        await _redis.Database.StringSetAsync("named:901:ann", "{}");
        Assert.Contains("named:901:ann", await VerifyAsync("named_cache"), Ordinal);
    }

    [Fact]
    public async Task VerifyFindsTheRowsThatAPlainConnectorsKeyLoses()
    {
        await _sql.RunAsync(
            "CREATE MATERIALIZED VIEW v AS SELECT DISTINCT order_id, sku FROM lines WHERE order_id = 1");
        var properties = _redis.Properties;
        properties["topics"] = "v";
        properties["redis.keyspace"] = "v:${key.order_id}";
        properties["key.converter.schemas.enable"] = properties["value.converter.schemas.enable"] = "false";
        using var http = SecuredHttp.Client($"http://{_server.Http}");
        await http.Send("PUT /connectors/plain/config", JsonSerializer.Serialize(properties));
        await Poll.Until(() => _redis.Database.KeyExistsAsync("v:1"), () => _server.Errors);
        Assert.Contains("key v:1 stands for 2 rows", await VerifyAsync("plain"), Ordinal);

        await _postgres.RunAsync("DELETE FROM lines WHERE id = 1");
        await Poll.Until(async () => !await _redis.Database.KeyExistsAsync("v:1"), () => _server.Errors);
        Assert.Contains("key v:1 is missing in the target", await VerifyAsync("plain"), Ordinal);
    }

    [Fact]
    public async Task OnlyAConstraintOnAllRowsGivesAKeyAndItsLossStopsTheView()
    {
        const string Joined = "SELECT o.id, c.id AS buyer FROM orders o JOIN customers c ON c.code = o.code";
        Assert.Empty(await KeyOfAsync("with_nulls", "SELECT code, name FROM customers"));
        Assert.Equal(["id"], await KeyOfAsync("v", Joined));
        await _postgres.RunAsync("""
            ALTER TABLE customers DROP CONSTRAINT customers_code_key, ADD CONSTRAINT late UNIQUE (code) DEFERRABLE;
            CREATE UNIQUE INDEX ON customers (code) WHERE id < 7; CREATE UNIQUE INDEX ON customers (code, (id + 1))
            """);
        Assert.Equal(["buyer", "id"], await KeyOfAsync("later", Joined));

        await _postgres.RunAsync("ALTER TABLE customers DROP CONSTRAINT late; INSERT INTO customers VALUES (7, 'c1')");
        await _sql.RunAsync("FLUSH");
        await _sql.RunAsync("TABLE v");
        Assert.Contains("several rows of the view have the key (id)=(1)", _sql.Notices, Ordinal);
        await _postgres.RunAsync("DELETE FROM customers WHERE id = 1");
        await _sql.RunAsync("FLUSH; PAUSE v; RESUME v; FLUSH");
        Assert.Equal(await _postgres.RunAsync(Joined), await _sql.RunAsync("TABLE v"));
    }

    [Fact(Explicit = true)]
    public async Task MySqlsUniqueIndexesGiveKeysUnlessTheyAreMasked()
    {
        await using var database = await PrivateMySql.StartWithBinlogAsync("mysql");
        await using var source = await MySqlTestSource.CreateAsync(database);
        await source.SqlAsync("CREATE TABLE t (id int PRIMARY KEY, n int UNIQUE, mail varchar(9) NOT NULL UNIQUE, "
            + "code int NOT NULL UNIQUE)");
        var login = source.Properties("shop");
        await _sql.RunAsync($"""
            CREATE SOURCE shop FROM 'mysql://{login["database.user"]}@127.0.0.1:{database.Port}/{source.Database}'
            FOR ALL TABLES WITH (password = '{login.GetValueOrDefault("database.password")}', mask = 't.mail')
            """);
        Assert.Equal(["code"], await KeyOfAsync("v", "SELECT n, mail, code FROM t"));
    }

    private async Task<List<string>> KeyOfAsync(string view, string query)
    {
        var columns = await _sql.RunAsync($"CREATE MATERIALIZED VIEW {view} AS {query}; DESCRIBE {view}");
        return [.. columns.Where(it => it.Contains("|key", Ordinal)).Select(it => it.Split('|')[0])];
    }

    private string ToRedis(string view, string field) => $$"""
        CREATE SINK {{view}}_cache FROM {{view}} WITH (connector.class = 'com.redis.kafka.connect.RedisSinkConnector',
            redis.uri = 'redis://127.0.0.1:{{_redis.Port}}', redis.type = 'STRING',
            redis.keyspace = '{{view}}:${key.{{field}}}')
        """;

    private string ToPostgres(string view, string fields, string mode = "record_key") => $"""
        CREATE SINK {view}_table FROM {view} WITH (connector.class = 'io.debezium.connector.jdbc.JdbcSinkConnector',
            connection.url = 'jdbc:postgresql://127.0.0.1:{servers.Postgres.Port}/{_name}',
            connection.username = '{_name}', 'insert.mode' = 'upsert', 'delete.enabled' = true,
            'primary.key.mode' = '{mode}', 'primary.key.fields' = '{fields}')
        """;

    private async Task<List<string>> InRedisAsync(string view)
    {
        var keys = await _redis.Server.KeysAsync(pattern: $"{view}:*").Distinct()
            .ToArrayAsync(TestContext.Current.CancellationToken);
        var documents = (await _redis.Database.StringGetAsync(keys)).Where(it => it.HasValue)
            .Select(it => JsonNode.Parse(it.ToString())!);
        return [.. documents.Select(it => $"{it["id"]}|{it["name"]}|{it["detail"]}").Order(StringComparer.Ordinal)];
    }

    private async Task AwaitRowsAsync(string query, Func<Task<List<string>>> read)
    {
        var expected = await _postgres.RunAsync(query);
        var actual = new List<string>();
        await Poll.Until(async () => expected.SequenceEqual(actual = await read()),
            () => $"{query}\nmissing: {string.Join(' ', expected.Except(actual))}\n"
                + $"extra: {string.Join(' ', actual.Except(expected))}\n{_server.Errors}");
    }

    private async Task<string> VerifyAsync(string sink)
    {
        using var http = SecuredHttp.Client($"http://{_server.Http}");
        return (await http.Send($"POST /connectors/{sink}/verify")).Body;
    }
}
