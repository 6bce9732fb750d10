using Millrace.Integration.Broker;
using Millrace.Integration.Sql;
using Millrace.Shared;
using Millrace.Streams.Sessions;
using Millrace.Streams.Syntax;

namespace Millrace.Integration.Docs;

/// <summary>The pages whose SQL is Millrace's own.</summary>
public sealed partial class PageTests
{
    private const string Payments = "CREATE STREAM payments (id int, card text, cents bigint, distance bigint, "
        + "at timestamptz, WATERMARK FOR at AS at);";

    [Fact]
    public Task SqlViews() => FollowSql("sql/views", Payments + "CREATE STREAM bids (auction int, price int)",
        "last_hour", "pulse_by_minute", "quiet_beds", "silent_beds", "spent");

    [Fact]
    public Task StartFromKsqldb() => FollowSql("start/from-ksqldb", "", "hourly");

    [Fact]
    public Task SqlPatterns() => FollowSql("sql/patterns", "", "tested_cards");

    [Fact]
    public Task SqlFlink() => FollowSql("sql/flink", """
        CREATE TABLE orders (id int PRIMARY KEY, customer int, cents bigint);
        CREATE MATERIALIZED VIEW spent AS SELECT customer, sum(cents) AS cents FROM orders GROUP BY customer
        """, "spent");

    [Fact]
    public Task SqlHttpStreams() => FollowSql("sql/http-streams", Payments, "suspicious");

    private static async Task FollowSql(string page, string before, params string[] views)
    {
        await using var server = await MillraceServer.Start();
        foreach (var topic in (string[])["shop.public.orders", "icu.vitals", "crm.customers"])
            await ValidatedTopics.Create(server.Bootstrap, topic, 1);
        foreach (var part in (string[])["key", "value"])
            await ValidatedTopics.Register(server.Http, $"crm.customers-{part}", "AVRO",
                """{"type":"record","name":"Customer","fields":[{"name":"id","type":"int"}]}""");
        await using var sql = new SqlClient(server.Bootstrap, registry: $"http://{server.Http}");
        await sql.RunAsync(before);

        using var deadline = ChildProcess.Deadline();
        using var session = sql.Engine.OpenSession(new SqlCaller(null));
        var blocks = Page.Read(page).Where(block => block.IsCommand)
            .Select(block => block.Text.Replace("models:8501", server.Http, StringComparison.Ordinal));
        foreach (var statement in blocks.SelectMany(text => Parser.Parse(text)))
        {
            var result = await session.ExecuteAsync(statement, [], deadline.Token);
            await result.Batches.Take(result.IsEndless ? 1 : int.MaxValue).ToListAsync(deadline.Token);
        }

        Assert.Equal(views, (await sql.RunAsync("SHOW VIEWS")).Select(row => row.Split('|')[0]).Order());
    }
}
