using Microsoft.Extensions.Time.Testing;
using Millrace.Integration.Connect;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Postgres;
using Millrace.Streams.Syntax;
using Npgsql;

namespace Millrace.Integration.Sql;

/// <summary>
/// A view that the planner's rules have rewritten equals PostgreSQL's result over empty tables, and after each round
/// of random changes, which it reads in random epochs with crashes. Each round takes a second, from 1970 on.
/// MILLRACE_SEED gives other changes.
/// </summary>
public sealed class RewrittenQueryTests(Servers servers)
{
    private const string Columns = "(id int PRIMARY KEY, x int, y int, n numeric, s text)";
    private const int Rounds = 5, ChangesPerTable = 8;

    private static readonly string[] Tables = ["a", "b", "c"];
    private static readonly int Seed = int.Parse(Environment.GetEnvironmentVariable("MILLRACE_SEED") ?? "1", null);

    internal static IEnumerable<string> Functions => LinesOf("application-queries.sql", "CREATE");

    internal static IEnumerable<string> ApplicationQueries => LinesOf("application-queries.sql", "SELECT", "WITH");

    [Fact]
    public Task ViewsEqualPostgres() => CompareAsync([], LinesOf("rewritten-queries.sql", "SELECT"));

    [Fact]
    public Task ApplicationsViewsEqualPostgres() =>
        CompareAsync([.. Functions], ApplicationQueries, "WITH (clock_granularity = '1 second')");

    [Fact]
    public void AConnectionKeepsEachFunctionWhole() =>
        Assert.Equal(Functions, PgCommand.Parse(string.Join(';', Functions)).Select(it => it.Statement.Text));

    /// <summary>The first views each read the one below twice, so the last has 128 scans if expanded.</summary>
    [Fact]
    public Task DeepLayersEqualPostgres() => CompareAsync(
    [
        "CREATE VIEW l0 AS SELECT id, x FROM a",
        .. Enumerable.Range(0, 150).Select(i => $"CREATE VIEW l{i + 1} AS " + (i < 7
            ? $"SELECT id, sum(x)::int % 7 AS x FROM (TABLE l{i} UNION ALL SELECT x, id FROM l{i}) u GROUP BY id"
            : $"SELECT id, x + 1 AS x FROM l{i}")),
    ], ["SELECT * FROM l150"]);

    private static IEnumerable<string> LinesOf(string file, params string[] verbs) =>
        File.ReadLines(Checkout.File("tests", "Integration", "Sql", file))
            .Where(it => verbs.Contains(it.Split(' ')[0]));

    /// <param name="clock">The options of the views that read the clock.</param>
    private async Task CompareAsync(string[] definitions, IEnumerable<string> queries, string clock = "")
    {
        servers.Require();
        var database = "r" + Guid.NewGuid().ToString("N")[..8];
        var schema = string.Join(';', Tables.Select(table => $"CREATE TABLE {table} {Columns}").Concat(definitions));
        await servers.Postgres.CreateDatabaseAsync(database);
        await using var postgres = await servers.Postgres.HoldAsync(
            database, $"SET jit = off; SET TimeZone = 'UTC'; DO $do$ BEGIN EXECUTE $all${schema}$all$; END $do$");
        var catalog = SimulatedView.CatalogOf(schema);
        var failures = new List<string>();
        foreach (var query in queries)
        {
            var options = query.Contains("now()", StringComparison.Ordinal) ? clock : "";
            var sql = $"CREATE MATERIALIZED VIEW v {options} AS {query}";
            var view = new CatalogEntry("v", ObjectKind.MaterializedView, sql, "v")
            {
                Rules = CatalogEntry.JoinOrderRules,
            };
            if (await Record.ExceptionAsync(() => CompareAsync(query, catalog.With("v", view), postgres))
                is { } failure)
                failures.Add($"{query}\n{failure}");
        }
        Assert.True(failures.Count == 0, string.Join("\n\n", failures));
    }

    private static async Task CompareAsync(string query, Catalog catalog, NpgsqlConnection postgres)
    {
        var random = new Random(Seed);
        var topics = new MemoryTopics(random, maxFetch: 4);
        var time = new FakeTimeProvider(DateTimeOffset.UnixEpoch);
        using var view = new SimulatedView(catalog, topics, random, spills: false, time);
        var changes = string.Concat(Tables.Select(table => $"DELETE FROM {table};"));
        var hadRows = false;

        // PostgreSQL copies all lower layers for each view that it expands, so it plans a query only once.
        await RowsAsync(postgres, "DEALLOCATE ALL; SET plan_cache_mode = force_generic_plan; DO $do$ BEGIN EXECUTE "
            + $"$q$PREPARE q (timestamptz) AS {query.Replace("now()", "$1")}$q$; END $do$");
        for (var round = 0; round <= Rounds; round++)
        {
            time.Advance(TimeSpan.FromSeconds(1));

            // The restart also discards the fetches that were made before the changes, and so report old ends.
            await view.EpochAsync(crashes: true);
            do
                await view.EpochAsync(crashes: false);
            while (!view.IsCaughtUp);
            var expected = await RowsAsync(postgres, $"{changes} EXECUTE q (to_timestamp({round + 1}))");
            Assert.Equal(string.Join(' ', expected), string.Join(' ', view.Rows));
            hadRows |= expected.Count > 0;
            changes = string.Concat(Tables.SelectMany(
                table => Enumerable.Range(0, ChangesPerTable).Select(_ => Change(table, topics, random))));
        }
        Assert.Empty(view.Dropped);
        Assert.True(hadRows, "The query never had a row.");
    }

    /// <summary>Writes a record, and returns the statements that make the same change.</summary>
    private static string Change(string table, MemoryTopics topics, Random random)
    {
        var id = random.Next(8);
        var key = $$"""{"id":{{id}}}""";
        var delete = $"DELETE FROM {table} WHERE id = {id};";
        if (random.Next(5) == 0)
        {
            topics.Add(table, 0, key, null);
            return delete;
        }
        var small = random.GetItems(["0", "1", "1", "2", "2", "3", "null"], 2);
        var n = random.GetItems(["1", "1.0", "1.50", "1.5", "null"], 1)[0];
        var row = $$"""{"id":{{id}},"x":{{small[0]}},"y":{{small[1]}},"n":{{n}},"s":"s{{random.Next(3)}}"}""";
        topics.Add(table, 0, key, row);
        return $"{delete} INSERT INTO {table} SELECT * FROM json_populate_record(NULL::{table}, '{row}');";
    }

    [System.Diagnostics.CodeAnalysis.SuppressMessage("Security", "CA2100", Justification = "The test writes it.")]
    private static async Task<List<string>> RowsAsync(NpgsqlConnection postgres, string statements)
    {
        var cancellation = TestContext.Current.CancellationToken;
        await using var command = new NpgsqlCommand(statements, postgres) { AllResultTypesAreUnknown = true };
        await using var reader = await command.ExecuteReaderAsync(cancellation);
        var rows = new List<string>();
        while (await reader.ReadAsync(cancellation))
            rows.Add(string.Join('|', Enumerable.Range(0, reader.FieldCount).Select(reader.GetValue)));
        return [.. rows.Order(StringComparer.Ordinal)];
    }
}
