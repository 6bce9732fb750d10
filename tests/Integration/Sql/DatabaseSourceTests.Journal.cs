using System.Text.RegularExpressions;
using Millrace.Integration.Pipelines;
using Millrace.Shared;
using static System.StringComparison;

namespace Millrace.Integration.Sql;

/// <summary>What a source gets from being a pipeline: exact changes, ALTER SOURCE and repairs.</summary>
public sealed partial class DatabaseSourceTests
{
    [Fact]
    public async Task UnusualChangesAreExactOrReported()
    {
        const string Rows = "SELECT id, n::text, md5(body) FROM docs UNION ALL SELECT 0, line, md5(body) FROM log";
        await _postgres.RunAsync("""
            CREATE TABLE docs (id int PRIMARY KEY, n numeric, body text);
            CREATE TABLE log (line text, body text);
            INSERT INTO docs SELECT i, i, string_agg(md5(j::text), '')
              FROM generate_series(1, 3) i, generate_series(1, 300) j GROUP BY i;
            INSERT INTO log SELECT 'same', body FROM docs
            """);
        await _sql.RunAsync($"CREATE SOURCE {_name} FROM '{Url}' FOR TABLES (docs, log) WITH (set_replica_identity)");
        await _sql.RunAsync($"CREATE MATERIALIZED VIEW v AS {Rows}");
        string[] changes =
        [
            "UPDATE docs SET n = 7; UPDATE docs SET id = 9 WHERE id = 1",
            "UPDATE docs SET body = '__debezium_unavailable_value' WHERE id = 2",
            "UPDATE log SET line = NULL WHERE ctid = '(0,1)'; DELETE FROM log WHERE ctid = '(0,2)'",
            "ALTER TABLE docs ADD x int; ALTER TABLE log ADD x int; UPDATE docs SET n = 8; UPDATE log SET x = 1",
            "TRUNCATE log; INSERT INTO log VALUES ('new')",
        ];
        foreach (var change in changes)
        {
            await ChangeAsync(change);
            await CompareAsync(Rows, "TABLE v");
        }

        foreach (var number in new[] { "NaN", "1", "NaN" })
        {
            await ChangeAsync($"UPDATE docs SET n = '{number}' WHERE id = 3");
            await _sql.RunAsync("TABLE v");
            Assert.Equal(number == "NaN", _sql.Notices.Contains("column \"n\" of public.docs has values", Ordinal));
        }
        await ChangeAsync("INSERT INTO docs VALUES (20, 1, repeat('x', 65 << 20))");
        Assert.Equal(["1|t"], await _sql.RunAsync("SELECT n, body IS NULL FROM docs WHERE id = 20"));
        Assert.Contains("column \"body\" of public.docs has values", _sql.Notices, Ordinal);
        await ChangeAsync("DELETE FROM docs WHERE id = 20");
        await _sql.RunAsync("DROP VIEW v; ALTER TABLE docs ALTER n TYPE text; FLUSH");
        await CompareAsync(Rows);
        Assert.DoesNotContain("has values", _sql.Notices, Ordinal);
        await _sql.RunAsync($"DROP SOURCE {_name}");
    }

    [Fact]
    public async Task AMigrationsWarningHasEndedAfterFlush()
    {
        // The catalog gets the finding during each copy of so many rows. Without topics, FLUSH ends with the copy.
        await _postgres.RunAsync(
            "CREATE TABLE large (id int PRIMARY KEY); INSERT INTO large SELECT generate_series(1, 100000)");
        await _sql.RunAsync($"CREATE SOURCE {_name} FROM '{Url}' FOR TABLES (large) WITH (no_topics); FLUSH");
        foreach (var column in new[] { "a", "b", "c" })
        {
            await ChangeAsync($"ALTER TABLE large ADD {column} int DEFAULT random() * 1000");
            await CompareAsync($"SELECT {column} FROM large WHERE id = 99999");
            Assert.Equal("", _sql.Notices);
        }
        await _sql.RunAsync($"DROP SOURCE {_name}");
    }

    [Fact]
    public async Task ASourceIsAlteredAndItsStopsNameTheirStatements()
    {
        await _sql.RunAsync(
            $"CREATE SOURCE {_name} FROM '{Url}' FOR TABLES (customers) WITH (where = 'customers:id > 1')");
        await _sql.RunAsync("CREATE MATERIALIZED VIEW v AS SELECT id, name FROM customers");
        Assert.Equal(["2|bob"], await _sql.RunAsync("TABLE v"));
        var alter = $"ALTER SOURCE {_name} SET";
        Assert.Contains("matches no column", await _sql.FailsAsync($"{alter} (mask = 'customers.nmae')"), Ordinal);
        await _sql.RunAsync($"{alter} (where = 'customers:', dry_run)");
        Assert.Contains("tables to copy: public.customers", _sql.Notices, Ordinal);
        Assert.Equal(["2|bob"], await _sql.RunAsync("FLUSH; TABLE v"));

        await _sql.RunAsync($"""
            {alter} (tables = 'customers, public.orders', exclude_columns = 'orders.tags, orders.doc',
              mask = 'customers.name', where = 'customers:', where = 'orders:id IN (1, 2, 60)',
              rename = 'public.orders=sales', url = '{Url}?sslmode=disable')
            """);
        await ChangeAsync("UPDATE orders SET id = id + 57 WHERE id IN (2, 3)");
        await CompareAsync("SELECT id, customer, price, day FROM orders WHERE id IN (1, 2, 60)", "TABLE sales");
        Assert.Equal(["1|***", "2|***"], await _sql.RunAsync("TABLE v"));
        Assert.DoesNotContain(Password, string.Concat(await _sql.RunAsync($"SHOW CREATE {_name}")), Ordinal);

        await _postgres.RunAsync("ALTER TABLE customers RENAME name TO title; INSERT INTO customers VALUES (3)");
        await RunTheFixAsync();
        await CompareAsync("SELECT id, '***' FROM customers", "SELECT id, title FROM customers");
        await _postgres.RunAsync("ALTER TABLE orders RENAME id TO number; DELETE FROM orders WHERE number = 1");
        await RunTheFixAsync();
        Assert.Equal(["60"], await _sql.RunAsync("SELECT number FROM sales"));
        await _postgres.RunAsync($"ALTER PUBLICATION millrace_{_name} DROP TABLE orders; DELETE FROM orders");
        await RunTheFixAsync();
        Assert.Empty(await _sql.RunAsync("TABLE sales"));
        await _sql.RunAsync($"DROP SOURCE {_name} CASCADE");
    }

    [Fact]
    public async Task ASourceWithoutTopicsRefusesTheirReadersUntilItIsAltered()
    {
        const string Mixed = "CREATE MATERIALIZED VIEW mixed AS SELECT id, name FROM visits JOIN customers ON id = n";
        await _sql.RunAsync($"CREATE SOURCE {_name} FROM '{Url}' FOR TABLES (customers) WITH (no_topics)");
        await _sql.RunAsync("CREATE MATERIALIZED VIEW v AS SELECT id, name FROM customers");
        await _sql.RunAsync("CREATE STREAM visits (n int); INSERT INTO visits VALUES (1), (2), (3)");
        await ChangeAsync("INSERT INTO customers VALUES (3)");
        Assert.DoesNotContain("out of date", _sql.Notices, Ordinal);
        await CompareAsync("SELECT id, name FROM customers", "TABLE v");
        await CompareAsync("SELECT id, name FROM customers");
        Assert.DoesNotContain("after", await ReadTopicAsync(), Ordinal);

        var remedy = $"ALTER SOURCE \"{_name}\" SET (no_topics = false);";
        string[] readers =
        [
            Mixed,
            "SUBSCRIBE customers",
            "EXPORT VIEW v AS FLINK SQL",
            "ALTER VIEW v SET (engine = 'flink')",
            "CREATE SINK lake FROM customers WITH (connector.class = 'io.millrace.connect.file.FileSinkConnector')",
        ];
        foreach (var reader in readers)
            Assert.Contains(remedy, await _sql.FailsAsync(reader), Ordinal);
        Assert.DoesNotContain("out of date", _sql.Notices, Ordinal);

        await _sql.RunAsync(remedy);
        Assert.Contains("after", await ReadTopicAsync(), Ordinal);
        await _sql.RunAsync(Mixed);
        await ChangeAsync("UPDATE customers SET name = 'eve' WHERE id = 3");
        await CompareAsync("SELECT id, name FROM customers", "TABLE mixed");
        Assert.Contains("turned off", await _sql.FailsAsync($"ALTER SOURCE {_name} SET (no_topics)"), Ordinal);
        await _sql.RunAsync($"DROP SOURCE {_name} CASCADE");

        Task<string> ReadTopicAsync() =>
            PipelineCommands.RunAsync(0, "consume", $"{_name}.public.customers", "--exit", "-b", _server.Bootstrap);
    }

    /// <summary>A database has its template's OIDs, so the second one has them under other names.</summary>
    [Fact]
    public async Task AViewKeepsItsMeaningWhenANewDatabaseUsesTheSameOidsOtherwise()
    {
        const string Query = "SELECT id, price, amount FROM sales WHERE state = 'paid'";
        var (first, second) = ($"{_name}_1", $"{_name}_2");
        await servers.Postgres.CreateDatabaseAsync(first);
        await servers.Postgres.SqlAsync(first, """
            CREATE TYPE state AS ENUM ('open', 'paid');
            CREATE TABLE sales (id int PRIMARY KEY, price int, cost int, amount int, state state);
            CREATE TABLE refunds (LIKE sales INCLUDING ALL);
            INSERT INTO sales VALUES (1, 2, 3, 4, 'open'), (5, 6, 7, 8, 'paid');
            INSERT INTO refunds SELECT -id, -price, -cost, -amount, state FROM sales
            """);
        await _postgres.RunAsync($"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = '{first}'");
        await _postgres.RunAsync($"CREATE DATABASE {second} TEMPLATE {first}");
        await servers.Postgres.SqlAsync(second, """
            ALTER TABLE sales RENAME TO x; ALTER TABLE refunds RENAME TO sales; ALTER TABLE x RENAME TO refunds;
            ALTER TABLE sales RENAME price TO x; ALTER TABLE sales RENAME cost TO price;
            ALTER TYPE state RENAME VALUE 'paid' TO 'void'; ALTER TYPE state RENAME VALUE 'open' TO 'paid'
            """);
        await _sql.RunAsync($"CREATE SOURCE {_name} FROM '{UrlOf(first)}' FOR ALL TABLES");
        await _sql.RunAsync($"CREATE MATERIALIZED VIEW v AS {Query}");
        await servers.Postgres.SqlAsync(first, "ALTER TABLE sales RENAME amount TO total; UPDATE sales SET total = 9");
        await _sql.RunAsync("FLUSH");

        await _sql.RunAsync($"ALTER SOURCE {_name} SET (url = '{UrlOf(second)}', overwrite_target); FLUSH");

        await using var judge = await SqlOverPort.OpenAsync(servers.Postgres.ConnectionString(second));
        var expected = await judge.RunAsync(Query);
        Assert.Single(expected);
        Assert.Equal(expected, await _sql.RunAsync("TABLE v"));
        await _sql.RunAsync($"DROP SOURCE {_name} CASCADE");
    }

    [Fact]
    public async Task TablesWhoseNamesDifferOnlyBeyondAsciiStayApart()
    {
        await _postgres.RunAsync("""
            CREATE TABLE größe (id int PRIMARY KEY); CREATE TABLE grüße (id int PRIMARY KEY);
            INSERT INTO größe VALUES (1); INSERT INTO grüße VALUES (2)
            """);
        await _sql.RunAsync($"CREATE SOURCE {_name} FROM '{Url}' FOR TABLES (größe, grüße); FLUSH");
        await CompareAsync("SELECT * FROM größe, grüße");
        await _sql.RunAsync($"DROP SOURCE {_name}");
    }

    [Fact]
    public async Task ATableIsRenamedBesideAnotherTablesCopy()
    {
        await _postgres.RunAsync("""
            CREATE TABLE retyped (id int PRIMARY KEY, n int); CREATE TABLE spared (id int PRIMARY KEY);
            INSERT INTO retyped VALUES (1, 1); INSERT INTO spared VALUES (1), (2)
            """);
        await _sql.RunAsync($"CREATE SOURCE {_name} FROM '{Url}' FOR ALL TABLES; FLUSH");

        await ChangeAsync("""
            ALTER TABLE retyped ALTER n TYPE bigint USING n + 1; UPDATE retyped SET n = n;
            DELETE FROM spared WHERE id = 2; ALTER TABLE spared RENAME TO uncopied; INSERT INTO uncopied VALUES (3)
            """);

        await CompareAsync("SELECT * FROM retyped, uncopied");
        var copies = _server.Errors.Split('\n')
            .Where(line => line.Contains("copying ", Ordinal) && !line.Contains("-source]", Ordinal)).ToList();
        Assert.Contains(copies, line => line.Contains("public.retyped", Ordinal));
        Assert.DoesNotContain(copies, line => line.Contains("public.uncopied", Ordinal));
        await _sql.RunAsync($"DROP SOURCE {_name}");
    }

    /// <summary>Waits until a reader is warned of a stop, and runs the statement that the warning names.</summary>
    private async Task RunTheFixAsync()
    {
        await Poll.Until(async () =>
        {
            await _sql.RunAsync("TABLE sales");
            return Fix().IsMatch(_sql.Notices);
        }, () => $"{_sql.Notices}\n{_server.Errors}");
        await _sql.RunAsync($"{Fix().Match(_sql.Notices)} FLUSH");
    }

    [GeneratedRegex("ALTER SOURCE [^;]+;")]
    private static partial Regex Fix();
}
