using Millrace.Admin;
using Millrace.Integration.Apps;
using Millrace.Integration.Apps.Databases;
using Millrace.Shared;
using Npgsql;

namespace Millrace.Integration.Sql;

/// <summary>A source's views on Flink, judged by the source's database.</summary>
public sealed class FlinkSourceTests(AppServers servers) : IClassFixture<AppServers>
{
    private const string Shop = """
        CREATE TABLE customers (id int PRIMARY KEY, name text, country char(3), extra jsonb);
        CREATE TABLE orders (id int PRIMARY KEY, customer int, price numeric(8, 2), at timestamp(3));
        CREATE TABLE visits (customer int, page text, cost numeric DEFAULT -1.125);
        ALTER TABLE visits REPLICA IDENTITY FULL;
        INSERT INTO customers VALUES (0, 'a"n', 'DE', '{"a": [1.50]}'), (1, 'b', 'USA', 'null'), (2, NULL, NULL, NULL);
        CREATE VIEW spent AS SELECT id, name, (SELECT count(*) FROM visits WHERE customer = c.id) AS visits,
            (SELECT sum(cost)::numeric(12, 3) FROM visits WHERE customer = c.id) AS cost,
            (SELECT sum(price)::numeric(12, 2) FROM orders WHERE customer = c.id) AS total FROM customers c;
        CREATE VIEW cards AS SELECT id, country, extra, jsonb_build_object('name', name, 'extra', extra) AS card,
            (SELECT count(*) FROM orders WHERE customer <= c.id AND at > now() - interval '32 days') AS recent
            FROM customers c;
        """;

    private static readonly string[] Views = ["spent", "cards"];

    private static readonly string[] Restarts =
        ["SET 'restart-strategy.type' = 'fixed-delay';", "SET 'restart-strategy.fixed-delay.attempts' = '20';"];

    [Fact(Explicit = true)]
    public async Task ViewsOutliveATaskManagerAndATruncate()
    {
        await using var flink = await FlinkProcess.StartClusterAsync(FreePort.Next(), FreePort.Next());

        // The jobs take every slot, so the kill cannot miss them.
        await using var survivor = flink.StartTaskManager(Views.Length);
        await using var victim = flink.StartTaskManager(Views.Length);
        await using var database = await servers.SourceAsync("postgresql");
        var port = FreePort.Next();
        await using var server = await MillraceServer.Start("--sql", $"127.0.0.1:{port}");
        await using var sql = await ImportAsync(database, port);

        // Later changes of these rows go to other partitions than their copies.
        using var cluster = new KafkaCluster(server.Bootstrap);
        await cluster.Topics.AddPartitionsAsync("shop.public.customers", 3, TestContext.Current.CancellationToken);
        var jobs = new List<string>();
        foreach (var view in Views)
        {
            var script =
                await sql.LinesAsync($"ALTER VIEW {view} SET (engine = 'flink'); EXPORT VIEW {view} AS FLINK SQL");
            jobs.Add(await flink.SubmitAsync(Restarts.Concat(script), parallelism: 2));
        }
        var ends = jobs.ConvertAll(flink.EndAsync);
        await AwaitEqualAsync(database, sql, ends);

        await database.Admin.QueryAsync(Changes(round: 2));
        await victim.Kill();
        await database.Admin.QueryAsync(Changes(round: 3));
        await using var replacement = flink.StartTaskManager(Views.Length);
        await AwaitEqualAsync(database, sql, ends);

        await database.Admin.QueryAsync(
            $"TRUNCATE orders, visits; ALTER TABLE orders ADD gift boolean DEFAULT false; {Changes(round: 4)}");
        await AwaitEqualAsync(database, sql, ends);
        Assert.False(await IsOutdatedAsync(sql));

        // Both views read the orders, but only one job is left to do so.
        await flink.CancelAsync(jobs[0]);
        await database.Admin.QueryAsync(Changes(round: 5));
        List<string> stalled = [];
        await Poll.Until(async () =>
        {
            stalled = (await sql.LinesAsync("SHOW FINDINGS"))
                .FindAll(line => line.Contains("job_stalled", StringComparison.Ordinal));
            return stalled.Count > 0 && stalled.TrueForAll(line => line.Contains(Views[0], StringComparison.Ordinal));
        }, () => $"stalled: {string.Join('\n', stalled)}", TimeSpan.FromMinutes(5));

        // The next test's source needs a slot of the same name on this server.
        await flink.CancelAsync(jobs[1]);
        await sql.QueryAsync("DROP SOURCE shop CASCADE");
    }

    [Fact]
    public async Task AMigrationOfWhatTheScriptReadsIsAFinding()
    {
        const string Restart = "ALTER VIEW spent SET (engine = 'flink', restart = true)";
        await using var database = await servers.SourceAsync("postgresql");
        var port = FreePort.Next();
        await using var server = await MillraceServer.Start("--sql", $"127.0.0.1:{port}");
        await using var sql = await ImportAsync(database, port);
        await sql.QueryAsync("ALTER VIEW spent SET (engine = 'flink')");
        await database.Admin.QueryAsync("ALTER TABLE orders ADD note text; ALTER TABLE customers RENAME extra TO more");
        Assert.False(await IsOutdatedAsync(sql));

        foreach (var migration in (string[])["customers RENAME name TO title", "customers RENAME TO clients"])
        {
            await database.Admin.QueryAsync($"ALTER TABLE {migration}");
            await Poll.Until(() => IsOutdatedAsync(sql), () => $"no finding after {migration}");
            await sql.QueryAsync(Restart);
            Assert.False(await IsOutdatedAsync(sql));
        }

        await database.Admin.QueryAsync("DROP VIEW spent; ALTER TABLE orders ALTER price TYPE numeric(9, 3)");
        await Poll.Until(() => IsOutdatedAsync(sql), () => "no finding after a new scale");
        await sql.QueryAsync(Restart);
        Assert.Contains("column \"price\" is numeric", string.Concat(await sql.LinesAsync("SHOW FINDINGS")));

        await sql.QueryAsync("CREATE MATERIALIZED VIEW ids AS SELECT id FROM orders");
        await sql.QueryAsync("ALTER SOURCE shop SET (where = 'orders:id > 0')");
        Assert.Contains("row filter", (await sql.TryAsync("EXPORT VIEW ids AS FLINK SQL")).Error?.Message);
        await sql.QueryAsync("DROP SOURCE shop CASCADE");
    }

    private static string Changes(int round) => $"""
        INSERT INTO orders SELECT {round} * 100 + n, n % 4, n * 1.25, now() - n * interval '5 days'
            FROM generate_series(1, 30) n;
        UPDATE orders SET customer = (customer + 1) % 3 WHERE id % 5 = {round};
        UPDATE customers SET name = name || {round};
        DELETE FROM orders WHERE id % 7 = {round};
        INSERT INTO visits SELECT n % 3, 'p' || n % 5 FROM generate_series(1, 30) n;
        UPDATE visits SET customer = 1 WHERE page = 'p{round}';
        DELETE FROM visits WHERE ctid = (SELECT ctid FROM visits LIMIT 1);
        """;

    private static async Task<Session> ImportAsync(AppDatabase database, int port)
    {
        Assert.Null((await database.TryScriptAsync(Shop + Changes(round: 1)))?.Message);
        var sql = new Session(
            new NpgsqlConnection($"Host=127.0.0.1;Port={port};Username=ann;Command Timeout=120;Database=millrace;"
                + "GSS Encryption Mode=Disable"),
            "SET timezone = 'UTC'");
        await sql.QueryAsync($"CREATE SOURCE shop FROM '{database.Url}' FOR ALL TABLES");
        await sql.QueryAsync($"IMPORT VIEW {string.Join(", ", Views)} FROM SOURCE shop; FLUSH");
        return sql;
    }

    private static async Task<bool> IsOutdatedAsync(Session sql) => (await sql.LinesAsync("FLUSH; SHOW FINDINGS"))
        .Exists(line => line.Contains("script_outdated", StringComparison.Ordinal));

    private static async Task AwaitEqualAsync(AppDatabase database, Session sql, List<Task<string>> ends)
    {
        var queries = string.Join("; ", Views.Select(view => $"SELECT * FROM {view} ORDER BY id"));
        var expected = string.Join('\n', await database.Admin.LinesAsync(queries));
        var found = "";
        await Poll.Until(async () =>
        {
            if (ends.Find(end => end.IsCompleted) is { } ended)
                Assert.Fail($"A job has ended: {await ended}");
            found = string.Join('\n', await sql.LinesAsync(queries));
            return found == expected;
        }, () => $"expected\n{expected}\nfound\n{found}");
    }
}
