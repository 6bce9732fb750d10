using Microsoft.Extensions.Time.Testing;
using Millrace.Integration.Connect;
using Millrace.Streams.Catalogs;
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

    private static IEnumerable<string> Queries =>
        File.ReadLines(Checkout.File("tests", "Integration", "Sql", "rewritten-queries.sql"))
            .Where(line => line.StartsWith("SELECT", StringComparison.Ordinal));

    [Fact]
    public async Task ViewsEqualPostgres()
    {
        servers.Require();
        await using var postgres = await servers.Postgres.HoldAsync("postgres",
            "SET jit = off;" + string.Concat(Tables.Select(table => $"CREATE TEMPORARY TABLE {table} {Columns};")));
        var failures = new List<string>();
        foreach (var query in Queries)
        {
            if (await Record.ExceptionAsync(() => CompareAsync(query, postgres)) is { } failure)
                failures.Add($"{query}\n{failure}");
        }
        Assert.True(failures.Count == 0, string.Join("\n\n", failures));
    }

    private static async Task CompareAsync(string query, NpgsqlConnection postgres)
    {
        var random = new Random(Seed);
        var topics = new MemoryTopics(random, maxFetch: 4);
        var catalog = SimulatedView.CatalogOf(string.Concat(Tables.Select(table => $"CREATE TABLE {table} {Columns};")))
            .With("v", new CatalogEntry("v", ObjectKind.MaterializedView, $"CREATE MATERIALIZED VIEW v AS {query}", "v")
            {
                Rules = CatalogEntry.JoinOrderRules,
            });
        var time = new FakeTimeProvider(DateTimeOffset.UnixEpoch);
        using var view = new SimulatedView(catalog, topics, random, spills: false, time);
        var changes = string.Concat(Tables.Select(table => $"DELETE FROM {table};"));
        var hadRows = false;
        for (var round = 0; round <= Rounds; round++)
        {
            time.Advance(TimeSpan.FromSeconds(1));

            // The restart also discards the fetches that were made before the changes, and so report old ends.
            await view.EpochAsync(crashes: true);
            do
                await view.EpochAsync(crashes: false);
            while (!view.IsCaughtUp);
            var expected = await RowsAsync(postgres, changes + query.Replace("now()", $"to_timestamp({round + 1})"));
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
