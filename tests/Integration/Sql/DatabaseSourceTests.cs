using System.Net;
using System.Text;
using System.Text.Json;
using Millrace.Integration.Connect;
using Millrace.Integration.MySql.Connector;
using Millrace.Integration.Sinks.Jdbc;
using Millrace.Integration.Sinks.Stores;
using Millrace.Shared;
using MongoDB.Bson;
using static System.StringComparison;

namespace Millrace.Integration.Sql;

/// <summary>
/// CREATE SOURCE ... FROM a database. After FLUSH a view must have what the database answers.
/// </summary>
public sealed partial class DatabaseSourceTests(Servers servers) : IAsyncLifetime
{
    private const string Password = "s3cret-of-shop";

    private const string Shop = """
        CREATE TABLE customers (id int PRIMARY KEY, country char(3), name text DEFAULT 'nobody');
        CREATE TABLE orders (id int PRIMARY KEY, customer int, price numeric(8, 2), day date, tags text[], doc jsonb);
        CREATE SCHEMA old; CREATE TABLE old.orders (id int, line int, PRIMARY KEY (id, line));
        INSERT INTO customers VALUES (1, 'DE', NULL), (2, 'FRA', 'bob');
        INSERT INTO orders SELECT n, 1 + n % 2, n % 4 / 2.0, date '2024-02-28' + n, '{a}', '{"n": 1}'
        FROM generate_series(1, 50) n
        """;

    private const string Spent = """
        SELECT country, name, price, count(*) FROM orders o JOIN customers c ON c.id = customer GROUP BY 1, 2, 3
        """;

    private readonly string _name = "s" + Guid.NewGuid().ToString("N")[..8];
    private readonly int _port = FreePort.Next();
    private MillraceServer _server = null!;
    private SqlOverPort _sql = null!;
    private SqlOverPort _postgres = null!;

    private string Url => UrlOf(_name);

    public async ValueTask InitializeAsync()
    {
        servers.Require();
        await servers.Postgres.CreateDatabaseAsync(_name);
        await servers.Postgres.SqlAsync(_name, Shop);
        _postgres = await SqlOverPort.OpenAsync(servers.Postgres.ConnectionString(_name));
        _server = await MillraceServer.Start("--sql", $"127.0.0.1:{_port}");
        _sql = await SqlOverPort.OpenAsync(_port);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var part in new IAsyncDisposable?[] { _sql, _postgres, _server }.OfType<IAsyncDisposable>())
            await part.DisposeAsync();
    }

    [Fact]
    public async Task AViewEqualsItsDatabaseAfterTwoStatementsAndFollowsItsChanges()
    {
        await BadInputChangesNothingAsync();
        await _sql.RunAsync($"CREATE SOURCE {_name} FROM '{Url}' FOR ALL TABLES");
        await _sql.RunAsync($"CREATE MATERIALIZED VIEW spent AS {Spent}");
        await CompareAsync(Spent, "TABLE spent");
        await CompareAsync("TABLE orders");
        await _sql.RunAsync("CREATE MATERIALIZED VIEW people AS TABLE customers");
        for (var i = 1; i <= 3; i++)
        {
            await ChangeAsync($"UPDATE orders SET price = {i} WHERE id <= {i}; INSERT INTO old.orders VALUES (1, {i})");
            await CompareAsync(Spent, "TABLE spent");
        }
        await CompareAsync("TABLE old.orders", "TABLE old_orders");
        await _sql.RunAsync("CREATE MATERIALIZED VIEW heads AS SELECT count(*) FROM people");
        await MigrationsAreFollowedAsync();
        await APausedConnectorIsReportedAsync();

        var catalog = (await SqlClient.ReadAsync(_server.Bootstrap, "millrace-sql-catalog")).Select(it => it.Value);
        var shown = string.Concat(await _sql.RunAsync($"SHOW CREATE {_name}"));
        Assert.Contains($"127.0.0.1:{servers.Postgres.Port}/{_name}' FOR ALL TABLES", shown, Ordinal);
        var stored = string.Concat(catalog.Select(it => Encoding.UTF8.GetString(it ?? [])));
        Assert.DoesNotContain(Password, stored + shown + _server.Errors, Ordinal);

        Assert.Contains("depends on it", await _sql.FailsAsync($"DROP SOURCE {_name}"), Ordinal);
        await _sql.RunAsync($"DROP SOURCE {_name} CASCADE");
        Assert.Empty(await _sql.RunAsync("SHOW OBJECTS"));
        Assert.Empty(await LeftInTheDatabaseAsync());
    }

    /// <summary>The connector finds these migrations in the catalog.</summary>
    [Fact]
    public async Task RowsThatMigrationsChangeWithoutEventsAreReadAgain()
    {
        const string Query = """
            SELECT id, cents::text FROM prices UNION ALL SELECT id, state::text FROM tasks
            UNION ALL SELECT id, 'part' FROM parts UNION ALL SELECT id, mail::text FROM users
            UNION ALL SELECT id, name FROM customers
            """;
        await _postgres.RunAsync("""
            CREATE EXTENSION citext; CREATE TYPE state AS ENUM ('new');
            CREATE TABLE prices (id int PRIMARY KEY, cents int); INSERT INTO prices VALUES (1, 2);
            CREATE TABLE tasks (id int PRIMARY KEY, state state); INSERT INTO tasks VALUES (2, 'new');
            CREATE TABLE parts (id int PRIMARY KEY) PARTITION BY LIST (id);
            CREATE TABLE third PARTITION OF parts FOR VALUES IN (3); CREATE TABLE rest PARTITION OF parts DEFAULT;
            INSERT INTO parts VALUES (3), (4);
            CREATE TABLE users (id int PRIMARY KEY, mail citext); INSERT INTO users VALUES (5, 'Ann');
            ALTER TABLE tasks ADD twice int GENERATED ALWAYS AS (id * 2) STORED
            """);
        await _sql.RunAsync(
            $"CREATE SOURCE {_name} FROM '{Url}' FOR TABLES (prices, tasks, parts, users, customers)");
        Assert.Contains("public.tasks (twice). Fix: compute them in a view", _sql.Notices, Ordinal);
        await _sql.RunAsync($"CREATE MATERIALIZED VIEW v AS {Query}");
        await _sql.RunAsync("CREATE MATERIALIZED VIEW latest AS SELECT max(state) FROM tasks");

        await ChangeAsync("""
            ALTER TABLE prices ALTER cents TYPE int USING cents * 100; ALTER TYPE state RENAME VALUE 'new' TO 'open';
            ALTER TABLE customers ADD longer text; UPDATE customers SET longer = name || '!';
            ALTER TABLE customers DROP name; ALTER TABLE customers RENAME longer TO name;
            DROP TABLE third, users;
            CREATE TABLE users (id int PRIMARY KEY, mail citext); INSERT INTO users VALUES (6, 'Bob')
            """);
        var expected = await _postgres.RunAsync(Query);
        List<string> actual = [];
        await Poll.Until(async () => expected.SequenceEqual(actual = await _sql.RunAsync("TABLE v")),
            () => $"{string.Join(' ', actual)}\n{_server.Errors}");
        await _postgres.RunAsync("TRUNCATE rest");
        await Poll.Until(async () => (await _sql.RunAsync("TABLE parts")).Count == 0, () => _server.Errors);
        await _sql.RunAsync("FLUSH");
        await CompareAsync("SELECT max(state) FROM tasks", "TABLE latest");
        await _sql.RunAsync($"VERIFY SOURCE {_name}");

        await _postgres.RunAsync("DROP TABLE prices");
        await _sql.RunAsync($"ALTER SOURCE {_name} REFRESH");
        await _sql.RunAsync("TABLE v");
        Assert.Contains("the database no longer has table public.prices", _sql.Notices, Ordinal);
        Assert.Contains("in 1 table(s)", await _sql.FailsAsync($"VERIFY SOURCE {_name}"), Ordinal);
        await _sql.RunAsync($"DROP SOURCE {_name} CASCADE");
    }

    [Fact]
    public async Task ASourceAndAPipelineShareOneCaptureUntilBothAreGone()
    {
        await servers.Postgres.CreateDatabaseAsync($"{_name}_copy");
        using var http = SecuredHttp.Client($"http://{_server.Http}");
        await CreatePipelineAsync();
        await _sql.RunAsync($"CREATE SOURCE shop FROM '{Url}' FOR TABLES (public.orders AS sales, customers)");
        Assert.Contains($"shares connector {_name}-source", _sql.Notices, Ordinal);
        Assert.Equal(HttpStatusCode.NoContent, (await http.Send($"DELETE /pipelines/{_name}")).Status);
        await ChangeAsync("DELETE FROM orders WHERE id > 3");
        await CompareAsync("TABLE orders", "TABLE sales");

        await servers.Postgres.SqlAsync($"{_name}_copy", "DROP TABLE IF EXISTS orders, customers");
        await CreatePipelineAsync();
        await _sql.RunAsync("DROP SOURCE shop");
        Assert.Contains($"because pipeline {_name} uses it", _sql.Notices, Ordinal);
        Assert.Equal([$"millrace_{_name}", $"millrace_{_name}"], await LeftInTheDatabaseAsync());
        await _sql.RunAsync($"""
            CREATE TABLE mine (id int PRIMARY KEY) WITH (topic = '{_name}.public.orders', format = 'debezium-json')
            """);
        Assert.Contains("in SQL reads the topics", (await http.Send($"DELETE /pipelines/{_name}")).Body, Ordinal);
        await _sql.RunAsync("DROP TABLE mine");
        Assert.Equal(HttpStatusCode.NoContent, (await http.Send($"DELETE /pipelines/{_name}")).Status);
        Assert.Empty(await LeftInTheDatabaseAsync());

        async Task CreatePipelineAsync()
        {
            string[] tables = ["public.orders", "customers"];
            var request = JsonSerializer.Serialize(new { source = Url, target = UrlOf($"{_name}_copy"), tables });
            var (status, body) = await http.Send("POST /pipelines", request);
            Assert.True(status == HttpStatusCode.Created, body);
        }
    }

    [Fact]
    public async Task ASinkThatReadsACaptureKeepsItsTopics()
    {
        await servers.Postgres.CreateDatabaseAsync($"{_name}_copy");
        await _sql.RunAsync($"CREATE SOURCE {_name} FROM '{Url}' FOR TABLES (customers)");
        await _sql.RunAsync("FLUSH");
        using var http = SecuredHttp.Client($"http://{_server.Http}");
        await http.Send("PUT /connectors/plain/config", $$"""
            {"connector.class": "io.debezium.connector.jdbc.JdbcSinkConnector", "topics": "{{_name}}.public.customers",
             "connection.url": "jdbc:postgresql://127.0.0.1:{{servers.Postgres.Port}}/{{_name}}_copy",
             "connection.username": "postgres", "schema.evolution": "basic"}
            """);
        await Poll.Until(
            async () => (await http.Send("GET /connectors/plain/topics")).Body.Contains("customers", Ordinal),
            () => _server.Errors);

        await _sql.RunAsync($"DROP SOURCE {_name}");
        Assert.Contains("because connector plain uses it", _sql.Notices, Ordinal);
        Assert.Equal(2, (await LeftInTheDatabaseAsync()).Count);
        await http.Send($"DELETE /connectors/{_name}-source?purge=true");
    }

    [Theory(Explicit = true)]
    [InlineData("mysql")]
    [InlineData("mariadb")]
    public async Task MySql(string product)
    {
        await using var database = await PrivateMySql.StartWithBinlogAsync(product);
        await using var source = await MySqlTestSource.CreateAsync(database);
        await source.SqlAsync("CREATE TABLE Orders (Id int PRIMARY KEY, code char(3), price decimal(8, 2))",
            "INSERT INTO Orders VALUES (1, 'DE', 1.5), (2, 'DE', 2)");
        var login = source.Properties("shop");
        await _sql.RunAsync($"""
            CREATE SOURCE shop FROM '{product}://{login["database.user"]}@127.0.0.1:{database.Port}/{source.Database}'
            FOR ALL TABLES WITH (password = '{login.GetValueOrDefault("database.password")}')
            """);
        await _sql.RunAsync("CREATE MATERIALIZED VIEW v AS SELECT code, sum(price) FROM Orders GROUP BY code");
        Assert.Equal(["DE|3.50"], await _sql.RunAsync("TABLE v"));
        await source.SqlAsync("ALTER TABLE Orders ADD n int DEFAULT 7", "DELETE FROM Orders WHERE Id = 2");
        await _sql.RunAsync("FLUSH");
        Assert.Equal(["DE|1.50"], await _sql.RunAsync("TABLE v"));
        Assert.Equal(["1|DE|1.50|7"], await _sql.RunAsync("TABLE Orders"));

        await source.SqlAsync("ALTER TABLE Orders RENAME COLUMN n TO m, ADD n int", "CREATE TABLE log (line text)",
            "INSERT INTO log VALUES ('a'), ('a')", "DELETE FROM log LIMIT 1", "UPDATE Orders SET Id = 5");
        Assert.Equal(["5|7||a"], await _sql.RunAsync("FLUSH; SELECT Id, m, n, line FROM Orders, log"));
        await _sql.RunAsync("VERIFY SOURCE shop");

        await source.SqlAsync("DROP TABLE Orders",
            "CREATE TABLE Orders (Id int PRIMARY KEY, code char(3), price decimal(8, 2), n int)");
        await _sql.RunAsync("FLUSH");
        Assert.Empty(await _sql.RunAsync("TABLE v"));
        await _sql.RunAsync("DROP SOURCE shop CASCADE");
    }

    [Fact(Explicit = true)]
    public async Task MongoDb()
    {
        await using var mongo = await StoreTarget.StartAsync(new MongoTarget());
        var orders = mongo.Database.Client.GetDatabase("shop").GetCollection<BsonDocument>("orders");
        await InsertAsync("{_id: 1, total: 1.5}", "{_id: 2}");
        await _sql.RunAsync($"CREATE SOURCE shop FROM 'mongodb://127.0.0.1:{mongo.Port}/shop' FOR ALL TABLES");
        await _sql.RunAsync("ALTER TABLE orders ADD total numeric, ALTER _id TYPE int");
        await _sql.RunAsync("CREATE MATERIALIZED VIEW v AS SELECT max(_id), count(*), sum(total) FROM orders");
        Assert.Equal(["2|2|1.5"], await _sql.RunAsync("TABLE v"));
        await InsertAsync("{_id: 10, total: 2}");
        await _sql.RunAsync("FLUSH");
        Assert.Equal(["10|3|3.5"], await _sql.RunAsync("TABLE v"));
        Assert.Equal("", _sql.Notices);
        await _sql.RunAsync("VERIFY SOURCE shop");
        await _sql.RunAsync("DROP SOURCE shop CASCADE");

        Task InsertAsync(params string[] documents) => orders.InsertManyAsync(
            documents.Select(BsonDocument.Parse), cancellationToken: TestContext.Current.CancellationToken);
    }

    private async Task BadInputChangesNothingAsync()
    {
        await _postgres.RunAsync("CREATE TABLE log (line text)");
        await _sql.RunAsync("CREATE TABLE customers (id int PRIMARY KEY)");
        foreach (var (rest, expected) in new[]
        {
            ($"'{Url}' FOR TABLES (ordres)", "'ordres' matches no table"),
            ($"'{Url}' FOR TABLES (log)", "set_replica_identity"),
            ($"'{Url}' FOR ALL TABLES EXCEPT (log)", "FOR TABLES (public.customers AS name)"),
            ($"'{Url}' FOR TABLES (orders AS sales)", "must be one table"),
            ($"'{Url}' FOR TABLES (customers) WITH (mask = 'customers.nmae')", "matches no column"),
            ($"'{Url}x' FOR ALL TABLES", $"{_name}x"),
            ($"'{Url}?sslcrl=x' FOR ALL TABLES", "cannot be honoured"),
        })
        {
            var error = await _sql.FailsAsync($"CREATE SOURCE shop FROM {rest}");
            Assert.Contains(expected, error, Ordinal);
            Assert.DoesNotContain(Password, error, Ordinal);
        }
        Assert.Empty(await LeftInTheDatabaseAsync());
        await _sql.RunAsync("DROP TABLE customers");
        await _postgres.RunAsync("DROP TABLE log");
    }

    /// <summary>No event has the values that the existing rows get with a new column.</summary>
    private async Task MigrationsAreFollowedAsync()
    {
        await _postgres.RunAsync("ALTER TABLE customers ADD score bigint DEFAULT (random() * 1e9)::int");
        await _sql.RunAsync("CREATE MATERIALIZED VIEW scores AS SELECT id, score FROM customers");
        await CompareAsync("SELECT id, score FROM customers", "TABLE scores");
        await ChangeAsync("""
            ALTER TABLE orders DROP doc, ADD note text DEFAULT 'none', ALTER day TYPE timestamp;
            UPDATE customers SET name = 'ann' WHERE id = 1;
            CREATE TABLE gifts (id int PRIMARY KEY); INSERT INTO gifts VALUES (1), (2)
            """);
        await CompareAsync("TABLE gifts");
        await CompareAsync("TABLE orders");
        await CompareAsync(Spent, "TABLE spent");
        await CompareAsync("SELECT id, country, name FROM customers", "TABLE people");

        // The event of a table's creation usually comes before the connector captures its rows.
        await _postgres.RunAsync("CREATE TABLE bows (id int PRIMARY KEY); INSERT INTO bows VALUES (1), (2)");
        await Poll.Until(() => _server.Errors.Contains($"created topic {_name}.public.bows", Ordinal),
            () => _server.Errors);
        await _sql.RunAsync("FLUSH");
        await CompareAsync("TABLE bows");

        // No statement asks for this column, so only its event shows it.
        await _postgres.RunAsync("ALTER TABLE old.orders ADD n int; INSERT INTO old.orders VALUES (2, 1, 5)");
        await Poll.Until(
            async () => (await _sql.RunAsync("DESCRIBE old_orders")).Contains("n|integer|"), () => _server.Errors);
    }

    private async Task APausedConnectorIsReportedAsync()
    {
        using var http = SecuredHttp.Client($"http://{_server.Http}");
        await http.Send($"PUT /connectors/{_name}-source/pause");
        await AwaitStateAsync("PAUSED");
        await _postgres.RunAsync("TRUNCATE orders");
        foreach (var statement in new[] { "FLUSH", "TABLE spent", "TABLE orders", "SHOW SOURCES", "SHOW TABLES" }
            .Append("REFRESH MATERIALIZED VIEW heads"))
        {
            await _sql.RunAsync(statement);
            Assert.Contains($"connector {_name}-source is PAUSED", _sql.Notices, Ordinal);
        }
        await http.Send($"PUT /connectors/{_name}-source/resume");
        await AwaitStateAsync("RUNNING");
        await _sql.RunAsync("FLUSH");
        Assert.Empty(await _sql.RunAsync("TABLE spent"));

        Task AwaitStateAsync(string state) => Poll.Until(
            async () => (await http.Send($"GET /connectors/{_name}-source/status")).Body.Contains(state, Ordinal),
            () => _server.Errors);
    }

    private async Task ChangeAsync(string sql)
    {
        await _postgres.RunAsync(sql);
        await _sql.RunAsync("FLUSH");
    }

    private async Task CompareAsync(string inPostgres, string? here = null)
    {
        var flushed = _sql.Notices;
        var (expected, actual) = (await _postgres.RunAsync(inPostgres), await _sql.RunAsync(here ?? inPostgres));
        string[] report = [.. expected.Except(actual), "but:", .. actual.Except(expected), flushed, _sql.Notices];
        Assert.True(expected.SequenceEqual(actual), $"{string.Join('\n', report)}\n{_server.Errors}");
    }

    private Task<List<string>> LeftInTheDatabaseAsync() => _postgres.RunAsync("""
        SELECT slot_name FROM pg_replication_slots WHERE database = current_database()
        UNION ALL SELECT pubname FROM pg_publication
        """);

    private string UrlOf(string database) =>
        $"postgresql://postgres:{Password}@127.0.0.1:{servers.Postgres.Port}/{database}";
}
