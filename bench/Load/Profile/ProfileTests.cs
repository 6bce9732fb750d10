using Millrace.Integration.Connect;
using Millrace.Load.Table;

namespace Millrace.Load.Profile;

/// <summary>The work whose methods <c>./dev profile</c> records: a pipeline, a stream and views in their first minute.
/// </summary>
public sealed class ProfileTests
{
    private const string Views = """
        CREATE MATERIALIZED VIEW sold AS SELECT status, count(*) AS n, sum(total) AS total FROM orders GROUP BY status;
        CREATE MATERIALIZED VIEW spent AS SELECT c.id, c.name, sum(o.total) AS total, max(o.created_at) AS at
            FROM customers c LEFT JOIN orders o ON o.customer = c.id GROUP BY c.id, c.name;
        CREATE MATERIALIZED VIEW latest AS SELECT DISTINCT ON (customer) customer, id, jsonb_build_object('n', items)
            FROM orders ORDER BY customer, id DESC
        """;

    [Fact(Explicit = true)]
    public async Task RunThePathsOfTheFirstMinute()
    {
        await using var postgres = await PrivatePostgres.StartAsync();
        await using var target = await PrivatePostgres.StartAsync();
        var sql = new SqlPort();
        var recording = Environment.GetEnvironmentVariable("PROFILE_VARIABLES") ?? "";
        await using var server = sql.NewServer(recording.Split('\n', StringSplitOptions.RemoveEmptyEntries));
        await server.StartAgain();
        var workload = Workload.OfApplication(20_000);
        await using var database = await SourceDatabase.CreateAsync(postgres, target, workload);
        var url = Replica.UrlOf(postgres.Port, database.Name);
        var pipeline = new Pipeline(postgres, target, server) { Options = [Pipeline.NoTopics] };
        await database.CopyAsync(pipeline);
        await Pipeline.CommandAsync(server, "stream", url);
        await sql.RunAsync($"CREATE SOURCE shop FROM '{url}' FOR ALL TABLES");
        await sql.RunAsync(Views);

        database.Backlog = 3000;
        await database.CatchUpAsync(pipeline);
        await SourceDatabase.WriteTicksAsync(postgres, database.Name, perSecond: 50, count: 100);
        await Replica.RunAsync(postgres, database.Name, "ALTER TABLE orders ADD gift boolean DEFAULT false");
        await Replica.RunAsync(postgres, database.Name, workload.Backlog(10));
        await Pipeline.CommandAsync(server, "pipeline", "wait", database.Name);
        await Pipeline.CommandAsync(server, "pipeline", "wait", $"{database.Name}_events");
        await sql.RunAsync("FLUSH");
        Assert.Equal(await postgres.ScalarAsync<decimal>(database.Name, "SELECT sum(total) FROM orders"),
            await sql.RunAsync("SELECT sum(total) FROM sold"));
        await Pipeline.CommandAsync(server, "status");
        Assert.Equal(0, await server.Terminate());
    }
}
