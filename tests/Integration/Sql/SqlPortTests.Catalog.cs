using Millrace.Shared;
using Npgsql;

namespace Millrace.Integration.Sql;

// The catalog, schemas and transactions. The judge is a PostgreSQL that has the same tables.
public sealed partial class SqlPortTests
{
    private const string ShopDatabase = "sql_catalog";

    private string PostgresUrl => $"postgresql://postgres@127.0.0.1:{servers.Postgres.Port}/{ShopDatabase}";

    [Fact]
    public async Task TheCatalogAnswersAsPostgreSqlDoes()
    {
        await CreateShopAsync();
        var script = await File.ReadAllTextAsync(SqlFile("catalog-queries.sql"), Token);
        Assert.Equal(await PsqlAsync(PostgresUrl, script), await PsqlAsync(server.Url, script));
    }

    [Fact]
    public Task PythonsDriversGetWhatPostgreSqlGivesThem() => CompareToolsAsync("/usr/bin/python3");

    [Fact(Explicit = true)]
    public Task SqlAlchemy2GetsWhatPostgreSqlGivesIt() =>
        CompareToolsAsync(TestServers.Require("sqlalchemy", "bin/python"));

    [Fact]
    public async Task PostgresFdwImportsASchemaAndReadsIt()
    {
        await CreateShopAsync();
        var output = await PsqlAsync(PostgresUrl, $"""
            CREATE EXTENSION postgres_fdw;
            CREATE SERVER streams FOREIGN DATA WRAPPER postgres_fdw
              OPTIONS (host '127.0.0.1', port '{server.Port}', dbname 'millrace', fetch_size '1');
            CREATE USER MAPPING FOR postgres SERVER streams;
            CREATE SCHEMA imported;
            IMPORT FOREIGN SCHEMA shop FROM SERVER streams INTO imported;
            """);
        Assert.Equal("", output);
        const string Queries = """
            SELECT attname, format_type(atttypid, atttypmod), attnotnull FROM pg_attribute
              WHERE attrelid = 'lines'::regclass AND attnum > 0 ORDER BY attnum;
            SELECT * FROM items WHERE name LIKE '%n%' AND id IN (1, 2) ORDER BY id;
            SELECT count(*), max(price) FROM items;
            BEGIN; SAVEPOINT inner_part;
            SELECT c.id, p.highest FROM cheap c JOIN prices p USING (name);
            ROLLBACK TO inner_part; COMMIT;
            """;
        Assert.Equal(await PsqlAsync(PostgresUrl, $"SET search_path = shop; {Queries}"),
            await PsqlAsync(PostgresUrl, $"SET search_path = imported; {Queries}"));
    }

    [Fact]
    public async Task RepeatableReadHidesLaterChanges()
    {
        await server.RunAsync("CREATE TABLE stock (id int PRIMARY KEY, n int); INSERT INTO stock VALUES (1, 1)");
        await using var connection = await server.Source.OpenConnectionAsync(Token);
        await using var read = new NpgsqlCommand("SELECT sum(n) FROM stock", connection);
        await using var transaction =
            await connection.BeginTransactionAsync(System.Data.IsolationLevel.RepeatableRead, Token);
        Assert.Equal(1L, await read.ExecuteScalarAsync(Token));
        await server.RunAsync("INSERT INTO stock VALUES (1, 10), (2, 20)");
        Assert.Equal(1L, await read.ExecuteScalarAsync(Token));

        await using var write = new NpgsqlCommand("INSERT INTO stock VALUES (3, 30)", connection);
        await write.ExecuteNonQueryAsync(Token);
        var error = await Assert.ThrowsAsync<PostgresException>(() => read.ExecuteScalarAsync(Token));
        Assert.Equal("40001", error.SqlState);
        await transaction.CommitAsync(Token);
        Assert.Equal(60L, await read.ExecuteScalarAsync(Token));
    }

    /// <summary>A stream's events would be counted twice if a view lost its offsets. The swaps are those of dbt.
    /// </summary>
    [Fact]
    public async Task ViewsContinueWhenTheyAndTheirInputsAreRenamed()
    {
        const string Build = """
            CREATE TABLE "millrace"."marts"."total__tmp" AS (SELECT sum(n) AS n FROM clicks);
            ALTER TABLE IF EXISTS marts.total RENAME TO total__old;
            ALTER TABLE marts.total__tmp RENAME TO total;
            DROP MATERIALIZED VIEW IF EXISTS marts.total__old CASCADE;
            """;
        var output = await PsqlAsync(server.Url, $"""
            SET client_min_messages = error;
            CREATE SCHEMA marts;
            SET search_path = marts;
            CREATE STREAM events (n int);
            INSERT INTO events VALUES (1), (2);
            CREATE MATERIALIZED VIEW counted AS SELECT count(*) AS n FROM events;
            PAUSE counted;
            ALTER STREAM events RENAME TO clicks;
            CREATE STREAM events (n int);
            INSERT INTO events VALUES (100);
            INSERT INTO clicks VALUES (3);
            RESUME counted;
            REFRESH MATERIALIZED VIEW counted;
            SELECT * FROM counted;
            ALTER MATERIALIZED VIEW counted SET SCHEMA public;
            {Build}{Build}{Build}
            INSERT INTO clicks VALUES (4);
            FLUSH;
            SELECT c.n, total.n, events.n FROM public.counted c, total, events;
            DROP SCHEMA marts CASCADE;
            SELECT to_regclass('public.counted') IS NULL, to_regnamespace('marts') IS NULL;
            """);
        Assert.Equal("n\n3\nn|n|n\n4|10|100\n?column?|?column?\nt|t\n", output);
    }

    private static string SqlFile(string name) => Checkout.File("tests", "Integration", "Sql", name);

    /// <summary>Returns rows and errors in one text.</summary>
    private static Task<string> PsqlAsync(string url, string script) =>
        ChildProcess.Run(script, "sh", "-c", "psql -XqA -P footer=off \"$0\" 2>&1", url);

    private async Task CompareToolsAsync(string python)
    {
        await CreateShopAsync();
        var script = Checkout.File("tests", "Clients", "py", "sql_tools.py");
        Assert.Equal(await ChildProcess.Run("", python, script, PostgresUrl),
            await ChildProcess.Run("", python, script, server.Url));
    }

    /// <summary>The tests of a class run one after another, and the first creates the tables.</summary>
    private async Task CreateShopAsync()
    {
        servers.Require();
        if (await server.RunAsync("SELECT nspname FROM pg_namespace WHERE nspname = 'shop'") is not null)
            return;
        var tables = await File.ReadAllTextAsync(SqlFile("catalog-tables.sql"), Token);
        await servers.Postgres.CreateDatabaseAsync(ShopDatabase);
        await servers.Postgres.SqlAsync(ShopDatabase, tables);
        await server.RunAsync(tables);
    }
}
