using Millrace.Integration.Connect;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;
using Millrace.Testing;

namespace Millrace.Integration.Sql;

/// <summary>Enums and intervals keep their meaning in the state and the topic of a view.</summary>
public sealed class TypeTests(Servers servers)
{
    private const string Database = "sql_types";

    private const string Definitions = """
        CREATE TYPE size AS ENUM ('small', 'medium', 'large');
        CREATE TABLE plans (id int PRIMARY KEY, size size, term interval, price numeric)
        """;

    private static readonly string[] Queries =
    [
        "SELECT min(size) AS a, max(size) AS b, min(term) AS c, max(term) AS d FROM plans",
        "SELECT size, sum(term) AS a, avg(term) AS b FROM plans GROUP BY size",
        "SELECT id, rank() OVER (ORDER BY size DESC) AS a, rank() OVER (ORDER BY term) AS b FROM plans",
        "SELECT id, date '2024-01-31' + term AS ends FROM plans WHERE size >= 'medium'",
        "SELECT size, term FROM plans ORDER BY size, id LIMIT 2",
        "SELECT a.id, b.id AS other, b.term FROM plans a JOIN plans b ON a.term = b.term",
        "SELECT array_agg(term ORDER BY id) AS a, jsonb_object_agg(id, size) AS b, stddev(price) AS c FROM plans",
    ];

    private static readonly string[] Changes =
    [
        "(1, 'large', '1 year', 120), (2, 'small', '1 mon -1 hour', 9.99), (3, 'medium', '36 hours', 1)",
        "(4, 'small', '1 day 12:00', 0.5), (5, NULL, '7 hours', NULL)",
        "(1, 'medium', '2 mons', 20), (5, 'large', '30 hours', 7)",
        "(5, 'small', '25 hours', 7), (2, 'medium', NULL, 3)",
    ];

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task ViewsEqualPostgresAfterEachChange()
    {
        servers.Require();
        await servers.Postgres.CreateDatabaseAsync(Database);
        await using var connection =
            await servers.Postgres.HoldAsync(Database, $"{Definitions}; {ExpressionOracle.Setup}");
        var oracle = new ExpressionOracle(connection);
        await using var broker = await MillraceBroker.StartAsync();
        await using var sql = new SqlClient(broker.BootstrapServers);
        await sql.RunAsync(string.Join(';',
            Queries.Select((query, i) => $"CREATE MATERIALIZED VIEW v{i} AS {query}").Prepend(Definitions)));
        foreach (var rows in Changes)
        {
            await servers.Postgres.SqlAsync(Database, $"INSERT INTO plans VALUES {rows} ON CONFLICT (id) DO UPDATE "
                + "SET size = excluded.size, term = excluded.term, price = excluded.price");
            await sql.RunAsync($"INSERT INTO plans VALUES {rows}; FLUSH");
            foreach (var (i, query) in Queries.Index())
            {
                var columns = (await sql.RunAsync($"DESCRIBE v{i}")).Select(row => row.Split('|')[0]);
                var line = $"concat({string.Join(", '|', ", columns)})";
                var expected = await oracle.TheirsAsync(
                    $"(SELECT string_agg({line}, ' / ' ORDER BY {line} COLLATE \"C\") FROM ({query}) q)", Cancellation);
                var actual = await sql.RunAsync($"SELECT {line} FROM v{i} ORDER BY 1");
                Assert.Equal(expected.Text ?? expected.Message, string.Join(" / ", actual));
            }
        }

        var unknownLabel = await sql.FailsAsync("INSERT INTO plans VALUES (9, 'huge', '1s', 1)");
        Assert.Equal(SqlState.InvalidText, unknownLabel.State);
        Assert.Equal(SqlState.DependentObjects, (await sql.FailsAsync("DROP TYPE size")).State);
        Assert.Empty(await sql.RunAsync("DROP TYPE size CASCADE; SHOW OBJECTS"));
    }

    [Theory]
    [InlineData("TUMBLE(events, at, INTERVAL '1 month')")]
    [InlineData("HOP(events, at, INTERVAL '1 day', INTERVAL '1 year 1 day')")]
    public void AWindowCannotHaveMonths(string window) => Assert.Contains("months",
        Assert.Throws<SqlException>(() => ViewOf($"SELECT n FROM {window}", CatalogEntry.JoinOrderRules)).Message,
        StringComparison.Ordinal);

    /// <summary>The expected values are those of release 0.2.0, which its views have in their state.</summary>
    [Theory]
    [InlineData("n * INTERVAL '1 hour'", "1 day 12:00:00 of interval")]
    [InlineData("extract(day FROM INTERVAL '50 hours')", "2 of numeric")]
    [InlineData("timestamp '2024-01-31' + INTERVAL '1 month'", "2024-02-29 00:00:00 of timestamp without time zone")]
    [InlineData("sqrt(n::numeric)", "6 of double precision")]
    [InlineData("extract(epoch FROM date '1970-01-02')", "86400.000000 of numeric")]
    public void AViewOfTheReleaseKeepsItsFunctions(string expression, string expected)
    {
        var value = ((ProjectNode)ViewOf($"SELECT {expression} AS v FROM events", rules: 0).Plan!.Root).Exprs[0];
        var result = value.Compile()([Datum.Of(36), default]);
        Assert.Equal(expected, $"{SqlText.Format(result, value.Type)} of {value.Type}");
    }

    [Fact]
    public void AColumnOfIntervalsStaysTheKeyOfAView() => Assert.Equal(
        [0], ViewOf("SELECT DISTINCT ON (span) span, n FROM events ORDER BY span, n DESC", rules: 0).Key);

    private static Relation ViewOf(string query, int rules)
    {
        var events = new CatalogEntry("events", ObjectKind.Stream,
            "CREATE STREAM events (n int, at timestamp, span interval, WATERMARK FOR at AS at)", "1");
        var view = new CatalogEntry("v", ObjectKind.MaterializedView, $"CREATE MATERIALIZED VIEW v AS {query}", "2")
        {
            Rules = rules,
        };
        return Catalog.Empty.With(events.Name, events).With(view.Name, view).RelationOf(view);
    }
}
