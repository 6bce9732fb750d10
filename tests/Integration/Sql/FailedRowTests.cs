using Millrace.Integration.Connect;
using Millrace.Shared;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Operators;
using Millrace.Streams.Queries;
using Millrace.Streams.State;
using Millrace.Streams.Workers;
using Millrace.Testing;
using Npgsql;
using static System.StringComparison;

namespace Millrace.Integration.Sql;

/// <summary>A view warns for exactly as long as its query fails. MILLRACE_SEED gives other changes.</summary>
public sealed class FailedRowTests(Servers servers)
{
    private const string Shop = """
        CREATE TABLE orders (id int PRIMARY KEY, customer int, total int, pieces int);
        INSERT INTO orders VALUES (1, 1, 10, 1), (2, 1, 20, 2);
        CREATE MATERIALIZED VIEW revenue AS
            SELECT customer, sum(total) AS total, avg(total / pieces) FROM orders GROUP BY customer;
        CREATE MATERIALIZED VIEW overall AS SELECT sum(total) FROM revenue
        """;

    private const string Break = "INSERT INTO orders VALUES (2, 1, 20, 0); FLUSH";
    private const string Correct = "INSERT INTO orders VALUES (2, 1, 20, 4); FLUSH";
    private const string Warning = "1 row(s) for which an expression fails: division by zero (SQLSTATE 22012)";

    private static readonly int Seed = int.Parse(Environment.GetEnvironmentVariable("MILLRACE_SEED") ?? "1", null);

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("SELECT id, 6 / y AS part FROM a")]
    [InlineData("SELECT x FROM a WHERE 6 / y > 2")]
    [InlineData("SELECT x, count(*), sum(6 / y) FROM a GROUP BY x")]
    [InlineData("SELECT x, sum(6 / y) FROM a GROUP BY ROLLUP (x)")]
    [InlineData("SELECT 6 / y AS part, count(*) FROM a GROUP BY 1")]
    [InlineData("SELECT 6 / min(y) AS part FROM a GROUP BY x")]
    [InlineData("SELECT a.id, b.y FROM a LEFT JOIN a b ON a.x = b.x AND 6 / (a.y + b.y) > 1")]
    [InlineData("SELECT id, (SELECT b.id FROM a b WHERE b.x = a.x AND b.y < 2) AS other FROM a")]
    [InlineData("SELECT DISTINCT ON (x) x, id FROM a ORDER BY x, 6 / y, id")]
    [InlineData("SELECT id, sum(6 / y) OVER (PARTITION BY x) FROM a")]
    [InlineData("SELECT x, sum(y * interval '400000000 days') FROM a GROUP BY x")]
    [InlineData("SELECT id, sum(y * interval '400000000 days') OVER (PARTITION BY x) FROM a")]
    [InlineData("SELECT id, sum(y * interval '400000000 days') OVER (ORDER BY id ROWS 1 PRECEDING) FROM a")]
    public async Task AViewHasFailedRowsExactlyWhilePostgresRefusesItsQuery(string query)
    {
        const string Table = "TABLE a (id int PRIMARY KEY, x int, y int)";
        servers.Require();
        await using var postgres = await SqlOverPort.OpenAsync(servers.Postgres.ConnectionString("postgres"));
        await postgres.RunAsync($"SET jit = off; CREATE TEMPORARY {Table}");
        var random = new Random(Seed);
        var topics = new MemoryTopics(random, maxFetch: 4);
        var lastOffset = topics.Add("a", 0, """{"id":0}""", null);
        var catalog = SimulatedView.CatalogOf(
            $"CREATE {Table}; CREATE MATERIALIZED VIEW v AS {query}", CatalogEntry.SliceRules);
        using var view = new SimulatedView(catalog, topics, random, spills: false, time: null,
            () => new Parallelism(Threads: random.Next(1, 5)) { MinStateBytes = 0, BatchRows = 2 });
        var outcomes = new HashSet<bool>();
        for (var round = 0; round < 60; round++)
        {
            for (var changes = random.Next(1, 5); changes > 0; changes--)
                await ChangeAsync(id: random.Next(5), x: random.Next(2), y: random.Next(5));
            do
                await view.EpochAsync(crashes: random.Next(5) == 0);
            while (!view.IsCaughtUp || view.Positions.Offsets["a"][0] <= lastOffset);
            var rows = new List<string>();
            var error = await Record.ExceptionAsync(async () => rows = await postgres.RunAsync(query));
            var isRefused = error is PostgresException { SqlState: ['2', ..] };
            outcomes.Add(isRefused);
            Assert.True(isRefused == (view.FailedRows != 0), $"round {round}: {view.FailedRows} failed rows; {error}");
            if (!isRefused)
                Assert.Equal(rows, view.Rows);
        }
        Assert.Equal(2, outcomes.Count);

        async Task ChangeAsync(int id, int x, int y)
        {
            var isDeleted = random.Next(4) == 0;
            lastOffset = topics.Add(
                "a", 0, $$"""{"id":{{id}}}""", isDeleted ? null : $$"""{"id":{{id}},"x":{{x}},"y":{{y}}}""");
            await postgres.RunAsync(
                $"DELETE FROM a WHERE id = {id}; INSERT INTO a SELECT {id}, {x}, {y} WHERE NOT {isDeleted}");
        }
    }

    [Fact]
    public async Task ReadersAndTheStatusAreWarnedUntilTheRowIsCorrected()
    {
        var port = FreePort.Next();
        await using var server = MillraceServer.At($"127.0.0.1:{FreePort.Next()}", "--sql", $"127.0.0.1:{port}");
        await server.StartAgain();
        await ExpectAsync($"{Shop}; {Break}", isWarned: true);
        foreach (var losesSnapshots in new[] { false, true })
        {
            Assert.Equal(0, await server.Terminate());
            if (losesSnapshots)
                Array.ForEach(Directory.GetFiles(server.Data, "*.state", SearchOption.AllDirectories), File.Delete);
            await server.StartAgain();
            Assert.NotEmpty(await HttpNoticesAsync("overall"));
            await ExpectAsync("FLUSH", isWarned: true);
        }
        await ExpectAsync(Correct, isWarned: false);

        async Task ExpectAsync(string statements, bool isWarned)
        {
            await using var sql = await SqlOverPort.OpenAsync(port);
            foreach (var statement in statements.Split(';'))
                await sql.RunAsync(statement);
            Assert.Equal([isWarned ? "10" : "30"], await sql.RunAsync("SELECT total FROM revenue WHERE customer = 1"));
            Assert.Equal(isWarned, sql.Notices.Contains(Warning, Ordinal));
            Assert.Equal(isWarned, (await HttpNoticesAsync("revenue")).Contains(Warning, Ordinal));
            Assert.Matches(isWarned ? "reads view \"revenue\"" : "^$", await HttpNoticesAsync("overall"));
            Assert.All(await sql.RunAsync("SHOW QUERIES"), it => Assert.Equal(isWarned, it.Contains("wrong", Ordinal)));
            using var http = SecuredHttp.Client($"http://{server.Http}");
            Assert.Matches($"view_failed_rows.*revenue.* {(isWarned ? 1 : 0)}", (await http.Send("GET /metrics")).Body);
        }

        async Task<string> HttpNoticesAsync(string view)
        {
            using var http = SecuredHttp.Client($"http://{server.Http}");
            using var response = await http.GetAsync(new Uri($"/views/{view}/rows", UriKind.Relative), Cancellation);
            response.EnsureSuccessStatusCode();
            return response.Headers.TryGetValues("Millrace-Notice", out var notices) ? string.Join('\n', notices) : "";
        }
    }

    [Fact]
    public async Task FailedRowsAreFoundInAStateThatDoesNotListThem()
    {
        await using var broker = await MillraceBroker.StartAsync();
        await using var sql = new SqlClient(broker.BootstrapServers);
        await sql.RunAsync($"{Shop}; {Break}; PAUSE revenue");

        // Release 0.3.0 stores the same, but for the failures and their declaration.
        var engine = sql.Engine;
        var entry = engine.Catalog.Current.Entries["revenue"];
        var view = engine.Catalog.Current.RelationOf(entry);
        using (var state = new ViewState(engine.Host, entry, view.Plan, Cancellation))
        using (var writer = new EpochProducer(engine.Host, engine.Server, entry, state.Appended, Cancellation))
        {
            writer.Open();
            await state.RestoreAsync(engine.Server, Cancellation);
            state.Log(writer.Log);
            state.FailuresLayout = null;
            new Cursor(state.Store.Table(OperatorContext.FailuresTable)).DeleteAll([]);
            writer.Commit();
        }

        Assert.Contains(await sql.RunAsync("RESUME revenue; FLUSH; SHOW QUERIES"), it => it.Contains(Warning, Ordinal));
        Assert.Single(await SqlClient.ReadAsync(broker.BootstrapServers, "revenue.dropped"));
        Assert.DoesNotContain(await sql.RunAsync($"{Correct}; SHOW QUERIES"), it => it.Contains("wrong", Ordinal));
    }
}
