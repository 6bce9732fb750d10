using System.Text;
using System.Text.Json;
using Millrace.Integration.Connect;
using Millrace.Shared;
using static System.StringComparison;

namespace Millrace.Integration.Sql;

/// <summary>
/// Views of a source change under their dependents. PostgreSQL has the same views, and each view here and its topic
/// must equal them. A topic may never repeat a row, or lose the records that it had.
/// </summary>
public sealed class ViewDeploymentTests(Servers servers) : IAsyncLifetime
{
    private const string Shop = """
        CREATE TYPE state AS ENUM ('new', 'paid', 'done');
        CREATE TABLE orders (id int PRIMARY KEY, junk int, customer int, state state, total int, pieces int, note text);
        CREATE SCHEMA billing; CREATE TYPE billing.kind AS ENUM ('z', 'a'); CREATE DOMAIN billing.cents AS bigint;
        CREATE TABLE billing.bills (id int PRIMARY KEY, cents billing.cents, kind billing.kind, kinds billing.kind[]);
        INSERT INTO orders VALUES (1, 0, 1, 'new', 10, 1, 'paid'), (2, 0, 1, 'paid', 20, 2, ''),
            (3, 0, 2, 'done', 30, 3, '');
        INSERT INTO billing.bills VALUES (1, 100, 'z', '{a}'), (2, 200, 'a', '{z}')
        """;

    private const string Spent = "SELECT customer, sum(total) AS total FROM good GROUP BY 1";

    private readonly string _name = "s" + Guid.NewGuid().ToString("N")[..8];

    /// <summary>The records that each materialized view's topic had at the last comparison.</summary>
    private readonly Dictionary<string, List<string>> _records = [];
    private MillraceServer _server = null!;
    private SqlOverPort _sql = null!;
    private SqlOverPort _postgres = null!;

    public async ValueTask InitializeAsync()
    {
        servers.Require();
        await servers.Postgres.CreateDatabaseAsync(_name);
        await servers.Postgres.SqlAsync(_name, Shop);
        _postgres = await SqlOverPort.OpenAsync(servers.Postgres.ConnectionString(_name));
        var port = FreePort.Next();
        _server = await MillraceServer.Start("--sql", $"127.0.0.1:{port}");
        _sql = await SqlOverPort.OpenAsync(port);
        await _sql.RunAsync($"""
            CREATE SOURCE {_name} FROM 'postgresql://postgres@127.0.0.1:{servers.Postgres.Port}/{_name}' FOR ALL TABLES
            """);
        await DefineAsync("good", "SELECT id, customer, total FROM orders WHERE pieces > 0");
        await MaterializeAsync("spent", Spent);
        await MaterializeAsync("overall", "SELECT sum(total) FROM spent");
        await MaterializeAsync("everything", "SELECT * FROM spent");
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var part in new IAsyncDisposable?[] { _sql, _postgres, _server }.OfType<IAsyncDisposable>())
            await part.DisposeAsync();
    }

    [Fact]
    public async Task AReplacementRebuildsItsDependentsOrIsTakenBack()
    {
        await DefineAsync("good", "SELECT id, customer, total FROM orders WHERE pieces > 1");
        await CompareAsync();
        await MaterializeAsync("spent", "SELECT customer, sum(total) AS total, count(*) FROM good GROUP BY 1");
        await CompareAsync();

        await _sql.RunAsync("CREATE MATERIALIZED VIEW single WITH (key = 'customer') AS SELECT customer FROM good");
        Assert.Contains("several rows of the view have the key",
            await _sql.FailsAsync("CREATE OR REPLACE VIEW good AS SELECT id, customer, total FROM orders"), Ordinal);
        await ChangeAsync("UPDATE orders SET total = total + 1");
        Assert.Equal(await _postgres.RunAsync("TABLE good"), await _sql.RunAsync("TABLE good"));

        await DefineFunctionAsync("$1 * 2");
        await MaterializeAsync("taxed", "SELECT customer, gross(total) FROM spent");
        await DefineFunctionAsync("$1 * 3");
        await CompareAsync();

        // A table of a topic takes a view out of its source.
        const string Extra = "CREATE TABLE extra (customer int PRIMARY KEY); INSERT INTO extra VALUES (2)";
        await _postgres.RunAsync(Extra.Replace("CREATE", "CREATE TEMP", Ordinal));
        await _sql.RunAsync(Extra);
        const string Joined = "SELECT customer, total FROM spent WHERE customer IN (SELECT * FROM extra)";
        await _sql.RunAsync($"CREATE OR REPLACE MATERIALIZED VIEW everything AS {Joined}");
        await _postgres.RunAsync($"CREATE TEMP VIEW everything AS {Joined}");
        await ChangeAsync("UPDATE orders SET total = total + 1");
        await _postgres.RunAsync("DROP VIEW pg_temp.everything");
        await MaterializeAsync("everything", "SELECT customer, total FROM spent");
        await ChangeAsync("UPDATE orders SET total = total + 1");
        await _sql.RunAsync($"DROP SOURCE {_name} CASCADE");

        Task DefineFunctionAsync(string body) => RunInBothAsync(
            $"CREATE OR REPLACE FUNCTION gross(bigint) RETURNS bigint LANGUAGE sql AS 'SELECT {body}'");
    }

    [Fact]
    public async Task ViewsFollowMigrationsAsThoseOfPostgresDo()
    {
        await MaterializeAsync("by_state", "SELECT state, count(*) FROM orders GROUP BY 1");
        await MaterializeAsync("late", "SELECT id FROM orders WHERE state >= 'paid'::state OR note = 'paid'");
        await MaterializeAsync("billed", """
            SELECT * FROM (SELECT id, cents + 1::billing.cents AS more, kind FROM billing.bills
            WHERE kind > 'z'::billing.kind OR kinds = '{a}'::billing.kind[]) b
            """);
        Assert.Equal(["2|2"], await _sql.RunAsync("SELECT count(*), max(id) FROM bills JOIN billing_bills USING (id)"));
        await _postgres.RunAsync("ALTER TYPE state ADD VALUE 'sent' BEFORE 'done'");
        await ChangeAsync("INSERT INTO orders VALUES (4, 0, 2, 'sent', 40, 1, '')");
        await ChangeAsync("ALTER TYPE state RENAME VALUE 'paid' TO 'settled'; UPDATE orders SET junk = 1");
        await ChangeAsync("""
            ALTER TABLE orders RENAME total TO t; ALTER TABLE orders RENAME pieces TO total;
            ALTER TABLE orders RENAME t TO pieces; ALTER TABLE orders DROP junk, ADD more int;
            UPDATE orders SET pieces = 7 WHERE id = 2
            """);
        await ChangeAsync("""
            ALTER TABLE billing.bills RENAME TO invoices; UPDATE billing.invoices SET cents = 5;
            CREATE TABLE billing.bills (id int PRIMARY KEY); INSERT INTO billing.bills VALUES (9)
            """);
        await _sql.RunAsync($"ALTER SOURCE {_name} REFRESH");
        Assert.Equal(["9"], await _sql.RunAsync("TABLE billing.bills"));
        await ChangeAsync("""
            ALTER TABLE billing.invoices DROP CONSTRAINT bills_pkey, ADD PRIMARY KEY (id, kind);
            UPDATE billing.invoices SET cents = 6
            """);
        await AViewThatNoLongerFitsFailsAloneAsync();
        await _sql.RunAsync($"DROP SOURCE {_name} CASCADE");
        Assert.Empty(await _sql.RunAsync("SELECT 1 FROM pg_namespace WHERE nspname = 'billing'"));
    }

    [Fact]
    public async Task ARunOfDbtKeepsTopicsSinksIndexesAndDependents()
    {
        await servers.Postgres.CreateDatabaseAsync($"{_name}_copy");
        await using var copy = await SqlOverPort.OpenAsync(servers.Postgres.ConnectionString($"{_name}_copy"));
        await copy.RunAsync("CREATE TABLE spent (customer int PRIMARY KEY, total bigint)");
        await _sql.RunAsync($"""
            CREATE INDEX by_total ON spent (total);
            CREATE SINK copied FROM spent WITH (connector.class = 'io.debezium.connector.jdbc.JdbcSinkConnector',
                connection.url = 'jdbc:postgresql://127.0.0.1:{servers.Postgres.Port}/{_name}_copy',
                connection.username = 'postgres', 'primary.key.mode' = 'record_key', 'insert.mode' = 'upsert',
                'delete.enabled' = 'true')
            """);
        await DeployAsync("VIEW", "good", "SELECT id, customer, total FROM orders WHERE pieces > 1");
        await DeployAsync("TABLE", "spent", Spent);
        await DeployAsync("TABLE", "spent", $"{Spent} HAVING sum(total) > 20");
        await DeployAsync("TABLE", "good", "SELECT id, customer, total + 1 AS total FROM orders WHERE pieces <> 2");
        await DeployAsync("VIEW", "good", "SELECT id, customer, total + 2 AS total FROM orders WHERE pieces <> 2");

        await _postgres.RunAsync("DROP VIEW overall");
        await DeployAsync("TABLE", "overall", "SELECT count(*), total FROM spent GROUP BY total");
        await ChangeAsync("UPDATE orders SET total = total + 1");

        var expected = await _postgres.RunAsync("TABLE spent");
        await Poll.Until(async () => expected.SequenceEqual(await copy.RunAsync("TABLE spent")), () => _server.Errors);
        Assert.StartsWith("by_total|spent|", Assert.Single(await _sql.RunAsync("SHOW INDEXES")), Ordinal);

        await _postgres.RunAsync("DROP VIEW spent CASCADE");
        _records.Remove("overall");
        _records.Remove("everything");
        await DeployAsync("TABLE", "spent", "SELECT sum(cents) AS s FROM billing.bills");
        Assert.StartsWith("copied|", Assert.Single(await _sql.RunAsync("SHOW SINKS")), Ordinal);
        Assert.Matches("(?s)copied is PAUSED.*has lost its column", _sql.Notices);
        Assert.Equal(expected, await copy.RunAsync("TABLE spent"));

        await StageAsync("VIEW", "spent", "SELECT sum(cents) + 1 AS s FROM billing.bills");
        Assert.Contains("\"copied\" reads its topic",
            await _sql.FailsAsync("ALTER TABLE spent__dbt_tmp RENAME TO spent"), Ordinal);

        // A view over topics cannot follow either, but dbt's drop may cascade to it.
        await _sql.RunAsync("""
            DROP SINK copied; DROP VIEW spent__dbt_tmp; CREATE TABLE extra (n int PRIMARY KEY);
            CREATE MATERIALIZED VIEW mixed AS SELECT n FROM spent JOIN extra ON n = s
            """);
        _records.Clear();
        await DeployAsync("VIEW", "spent", "SELECT sum(cents) + 1 AS s FROM billing.bills");
        Assert.Equal(["301"], await _sql.RunAsync("TABLE spent"));
        await _sql.RunAsync($"DROP SOURCE {_name} CASCADE");
    }

    private async Task AViewThatNoLongerFitsFailsAloneAsync()
    {
        _records.Remove("late");
        await ChangeAsync("ALTER TABLE orders DROP note CASCADE; UPDATE orders SET pieces = 8");
        Assert.Contains("column \"note\" does not exist", await _sql.FailsAsync("TABLE late"), Ordinal);
        Assert.Contains("late", await _sql.RunAsync("SELECT matviewname FROM pg_matviews"));
        await MaterializeAsync("late", "SELECT id FROM orders WHERE state >= 'sent'");
        await CompareAsync();
    }

    private async Task DeployAsync(string kind, string model, string query)
    {
        await StageAsync(kind, model, query);
        await _sql.RunAsync($"""
            ALTER TABLE "millrace"."public"."{model}__dbt_tmp" RENAME TO "{model}";
            DROP VIEW IF EXISTS "millrace"."public"."{model}__dbt_backup" CASCADE
            """);
        await _postgres.RunAsync($"CREATE OR REPLACE VIEW {model} AS {query}");
        await CompareAsync();
    }

    private async Task StageAsync(string kind, string model, string query)
    {
        await _sql.RunAsync($"""
            CREATE {kind} "millrace"."public"."{model}__dbt_tmp" AS ({query});
            ALTER TABLE "millrace"."public"."{model}" RENAME TO "{model}__dbt_backup"
            """);
        Assert.NotEmpty(await _sql.RunAsync($"TABLE {model}"));
    }

    private async Task RunInBothAsync(string sql)
    {
        await _postgres.RunAsync(sql);
        await _sql.RunAsync(sql);
    }

    private Task DefineAsync(string view, string query) => RunInBothAsync($"CREATE OR REPLACE VIEW {view} AS {query}");

    private async Task MaterializeAsync(string view, string query)
    {
        await _postgres.RunAsync($"CREATE OR REPLACE VIEW {view} AS {query}");
        await _sql.RunAsync($"CREATE OR REPLACE MATERIALIZED VIEW {view} AS {query}");
        _records.TryAdd(view, []);
    }

    private async Task ChangeAsync(string sql)
    {
        await _postgres.RunAsync(sql);
        await _sql.RunAsync("FLUSH");
        await CompareAsync();
    }

    private async Task CompareAsync()
    {
        foreach (var view in _records.Keys.ToList())
        {
            var expected = await _postgres.RunAsync($"TABLE {view}");
            var actual = await _sql.RunAsync($"TABLE {view}");
            Assert.True(expected.SequenceEqual(actual), Report());

            // Readers are warned while the source copies a new table, which FLUSH does not wait for.
            await Poll.Until(
                async () => expected.SequenceEqual(await _sql.RunAsync($"TABLE {view}")) && _sql.Notices == "", Report);
            await Poll.Until(async () => expected.SequenceEqual(actual = await ConsumeAsync(view)), Report);

            string Report() =>
                $"{view}: {string.Join(' ', actual)}, not {string.Join(' ', expected)}\n{_sql.Notices}{_server.Errors}";
        }
    }

    private async Task<List<string>> ConsumeAsync(string topic)
    {
        var rows = new Dictionary<string, string?>();
        var records = new List<string>();
        foreach (var record in await SqlClient.ReadAsync(_server.Bootstrap, topic))
        {
            var key = Encoding.UTF8.GetString(record.Key ?? []);
            var row = record.Value is null ? null
                : string.Join('|', JsonElement.Parse(record.Value).EnumerateObject().Select(it => it.Value));
            Assert.True(rows.GetValueOrDefault(key) != row, $"topic {topic} repeats {key}: {row}");
            records.Add($"{key} {rows[key] = row}");
        }
        Assert.Equal(_records[topic], records.Take(_records[topic].Count));
        _records[topic] = records;
        return [.. rows.Values.OfType<string>().Order(StringComparer.Ordinal)];
    }
}
