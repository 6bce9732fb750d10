using Millrace.Integration.Connect;
using Millrace.Shared;
using static System.StringComparison;

namespace Millrace.Integration.Sql;

/// <summary>The SQL of applications, as views of a source and as SELECT. PostgreSQL is the judge.</summary>
public sealed class ApplicationQueryTests(Servers servers) : IAsyncLifetime
{
    private const string Shop = """
        CREATE TYPE state AS ENUM ('new', 'paid', 'done');
        CREATE TABLE customers (id int PRIMARY KEY, name text, referrer int);
        CREATE TABLE orders (id int PRIMARY KEY, customer int, code text, state state, total numeric(10, 2),
            at timestamptz, expires timestamptz);
        CREATE TABLE lines (id int PRIMARY KEY, order_id int, sku text);
        CREATE SCHEMA billing;
        CREATE TABLE billing.bills (id int PRIMARY KEY, cents int);
        INSERT INTO customers VALUES (1, 'mia', NULL), (2, 'Zoe', 1);
        INSERT INTO orders VALUES (1, 1, 'c1', 'new', 10, now() - INTERVAL '500 days', NULL),
            (2, 1, 'c1', 'paid', 20, now(), now() - INTERVAL '1 hour'), (3, 2, 'c2', 'done', 30, now(), NULL);
        INSERT INTO lines VALUES (1, 1, 'pen'), (2, 1, 'ink'), (3, 2, 'pad'), (4, 3, 'pen');
        INSERT INTO billing.bills VALUES (1, 100);
        CREATE TABLE a (id int PRIMARY KEY, x int, y int, n numeric, s text);
        CREATE TABLE b (LIKE a INCLUDING ALL);
        CREATE TABLE c (LIKE a INCLUDING ALL);
        INSERT INTO a SELECT i, nullif(i % 4, 3), i % 3, i / 2.0, 's' || i % 3 FROM generate_series(0, 7) i;
        INSERT INTO b SELECT id, y, x, n, s FROM a;
        INSERT INTO c TABLE a
        """;

    private const string Changes = """
        INSERT INTO customers VALUES (3, 'eve', NULL); UPDATE customers SET referrer = 3 WHERE id = 1;
        UPDATE orders SET state = 'paid', code = 'c2', total = 45, at = now(), expires = '2001-01-01' WHERE id = 1;
        UPDATE orders SET at = now() - INTERVAL '900 days', expires = now() + INTERVAL '1 day' WHERE id = 2;
        DELETE FROM lines WHERE id > 3; INSERT INTO billing.bills VALUES (2, 5);
        UPDATE a SET x = y, y = x WHERE id % 2 = 1; DELETE FROM b WHERE id IN (1, 4); UPDATE c SET x = 1 WHERE id > 4
        """;

    private const string Nested =
        "SELECT o.id, (SELECT jsonb_agg(l ORDER BY l.id) FROM lines l WHERE l.order_id = o.id) FROM orders o";

    private static readonly string[] OfShop =
    [
        "SELECT id FROM billing.bills",
        "SELECT id FROM orders WHERE expires IS NULL OR expires > now()",
        "SELECT id, CASE WHEN expires < now() THEN 'late' ELSE 'open' END FROM orders",
        "SELECT count(*) FILTER (WHERE at > now() - INTERVAL '1 day') FROM orders",
        """
        SELECT c.id, count(o.id) FROM customers c
        LEFT JOIN orders o ON o.customer = c.id AND o.at > now() - INTERVAL '1 day' GROUP BY 1
        """,
        "SELECT id, extract(year FROM age(at)) FROM orders",
        "SELECT id FROM orders WHERE coalesce(expires, 'infinity') > now()",
        "SELECT percentile_cont(0.5) WITHIN GROUP (ORDER BY total), mode() WITHIN GROUP (ORDER BY code) FROM orders",
        "SELECT id, at AT TIME ZONE current_setting('TimeZone') FROM orders",
        """
        WITH RECURSIVE t AS (SELECT id, 0 AS depth FROM customers WHERE referrer IS NULL
            UNION ALL SELECT c.id, depth + 1 FROM customers c JOIN t ON c.referrer = t.id) SELECT * FROM t
        """,
        Nested,
        "SELECT id FROM orders WHERE state = 'paid'::state",

        // These rely on the order of a function's rows, of VALUES or of a subquery.
        "SELECT id, (SELECT jsonb_agg(e) FROM jsonb_array_elements(jsonb_build_array(9, x, y)) e) FROM a",
        "SELECT id, ARRAY(SELECT unnest(ARRAY[9, x, y])), (SELECT e FROM unnest(ARRAY[9, y]) e LIMIT 1) AS f FROM a",
        "SELECT id, (SELECT string_agg(v, '/') FROM (VALUES ('z'), (s), ('b')) t (v)) FROM a",
        "SELECT id, array_agg(f) FROM a LEFT JOIN unnest(ARRAY[9, x]) e ON true, unnest(ARRAY[e, 0]) f GROUP BY id",
        """
        WITH parts AS (SELECT id, e FROM a, LATERAL (SELECT unnest(ARRAY[9, x, y]) AS e) l)
        SELECT id, string_agg(e::text, '/') FROM parts GROUP BY id
        """,
        "SELECT id, n2, e FROM a, LATERAL (SELECT row_number() OVER () AS n2, e FROM unnest(ARRAY[9, y]) e) l",
        "SELECT row_number() OVER (), lead(id) OVER (), id FROM (SELECT id FROM a ORDER BY x DESC, id) o",
        """SELECT id, e.* FROM a, json_each_text('{"b": 1, "a": null, "b": "x"}'::json) WITH ORDINALITY e""",
    ];

    private readonly string _name = "s" + Guid.NewGuid().ToString("N")[..8];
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
        var url = $"postgresql://postgres@127.0.0.1:{servers.Postgres.Port}/{_name}";
        await _sql.RunAsync($"CREATE SOURCE {_name} FROM '{url}' FOR ALL TABLES");
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var part in new IAsyncDisposable?[] { _sql, _postgres, _server }.OfType<IAsyncDisposable>())
            await part.DisposeAsync();
    }

    [Fact]
    public async Task QueriesEqualPostgresBeforeAndAfterChanges()
    {
        // Npgsql would split BEGIN ATOMIC at its semicolon.
        foreach (var function in RewrittenQueryTests.Functions)
            await InBothAsync(function.Replace("BEGIN ATOMIC", "AS $$").Replace("; END", "$$"));
        List<string> queries =
            [.. OfShop, .. RewrittenQueryTests.ApplicationQueries.Where(it => !it.Contains("now()", Ordinal))];
        foreach (var (index, query) in queries.Index())
        {
            await _sql.RunAsync($"CREATE MATERIALIZED VIEW v{index} AS {query}");
            await CompareAsync(query, $"v{index}");
        }
        await ChangeAsync(Changes);
        foreach (var (index, query) in queries.Index())
            await CompareAsync(query, $"v{index}");
    }

    [Fact]
    public async Task ViewsFollowFunctionsColumnsAndTheClock()
    {
        await InBothAsync("""
            CREATE FUNCTION billing.due(plus int) RETURNS bigint LANGUAGE sql SET search_path TO 'billing'
                AS 'SELECT sum(cents) + plus FROM bills';
            SET search_path = public, billing
            """);
        const string Owed = "SELECT id, due(id) FROM customers";
        await _sql.RunAsync($"CREATE MATERIALIZED VIEW owed AS {Owed}; CREATE MATERIALIZED VIEW nested AS {Nested}");
        await CompareAsync(Owed, "owed");
        await InBothAsync("CREATE OR REPLACE FUNCTION billing.due(plus int) RETURNS bigint LANGUAGE sql RETURN -plus");
        await CompareAsync(Owed, "owed");
        Assert.Contains("\"owed\" depends on it", await _sql.FailsAsync("DROP FUNCTION due"), Ordinal);

        foreach (var migration in new[] { "ADD pieces int", "RENAME sku TO article" })
        {
            await ChangeAsync($"ALTER TABLE lines {migration}; UPDATE lines SET pieces = id WHERE id = 1");
            await CompareAsync(Nested, "nested");
        }

        await _sql.RunAsync(
            "CREATE MATERIALIZED VIEW late AS SELECT count(*) FILTER (WHERE expires < now()) FROM orders");
        await ChangeAsync("UPDATE orders SET expires = now() + INTERVAL '2 seconds'");
        await Poll.Until(async () => await _sql.RunAsync("TABLE late") is ["3"], () => _server.Errors);
    }

    /// <summary>PostgreSQL reads a quoted body again at each call, and keeps the labels of any other.</summary>
    [Fact]
    public async Task ExchangedLabelsMeanTheSameInFunctionsAsInPostgres()
    {
        const string Query = "SELECT id, state, quoted(state), parsed(state) FROM orders";
        await InBothAsync("""
            CREATE FUNCTION quoted(s state) RETURNS boolean LANGUAGE sql AS $$ SELECT s = 'paid' $$;
            CREATE FUNCTION parsed(s state) RETURNS boolean LANGUAGE sql RETURN s = 'paid'
            """);
        await _sql.RunAsync($"CREATE MATERIALIZED VIEW labeled AS {Query}");
        await ChangeAsync("ALTER TYPE state RENAME VALUE 'paid' TO 'settled'; "
            + "ALTER TYPE state RENAME VALUE 'new' TO 'paid'; UPDATE orders SET total = 1");
        await CompareAsync(Query, "labeled");
    }

    private async Task InBothAsync(string sql)
    {
        await _postgres.RunAsync(sql);
        await _sql.RunAsync(sql);
    }

    private async Task ChangeAsync(string sql)
    {
        await _postgres.RunAsync(sql);
        await _sql.RunAsync("FLUSH");
    }

    private async Task CompareAsync(string query, string view)
    {
        var expected = string.Join('\n', await _postgres.RunAsync(query));
        foreach (var read in new[] { query, $"TABLE {view}" })
        {
            var actual = string.Join('\n', await _sql.RunAsync(read));
            Assert.True(expected == actual, $"{query}\n{expected}\nbut {read} has\n{actual}\n{_sql.Notices}");
        }
    }
}
