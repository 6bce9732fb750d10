using Millrace.Admin;
using Millrace.Client;
using Millrace.Shared;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Queries;
using Millrace.Streams.Sessions;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Integration.Sql;

/// <summary>What views do when their queries, topics or nodes fail.</summary>
public sealed partial class EngineTests
{
    private const string TooLarge = """
        CREATE OR REPLACE MATERIALIZED VIEW spent AS
            SELECT customer, sum(cents) AS cents, max(repeat(id::text, 500000)) AS more FROM orders GROUP BY customer
        """;

    private CatalogEntry Spent => _sql.Engine.Catalog.Current.Entries["spent"];

    [Fact]
    public async Task APausedViewSaysSoAndResumesWhereItStopped()
    {
        Assert.Equal(["7|150"], await _sql.RunAsync(
            "PAUSE spent; INSERT INTO orders VALUES (4, 7, 1); FLUSH; SELECT * FROM spent WHERE customer = 7"));
        Assert.Contains("may be out of date: it is paused", _sql.TakeLog());
        Assert.Equal(["7|151"], await _sql.RunAsync("RESUME spent; FLUSH; SELECT * FROM spent WHERE customer = 7"));
    }

    [Fact]
    public async Task AReplacementThatFailsIsTakenBack()
    {
        var before = Spent;
        Assert.Equal(SqlState.DiskFull, (await _sql.FailsAsync(TooLarge)).State);
        Assert.Equal(before.Id, Spent.Id);

        // No statement waits for this one, as after a lost connection or a restart.
        var replacement = before with { Id = CatalogEntry.NewId(), Sql = TooLarge, Previous = before };
        await _sql.Engine.Server.CreateTopicAsync(replacement.Changelog, isCompacted: true, Cancellation);
        await _sql.Engine.ChangeAsync(it => Task.FromResult(it.With("spent", replacement)), Cancellation);
        await Poll.Until(() => Spent.Id == before.Id, _sql.TakeLog);
        Assert.Equal(["7|151"], await _sql.RunAsync(
            "INSERT INTO orders VALUES (4, 7, 1); FLUSH; SELECT * FROM spent WHERE customer = 7"));
    }

    [Fact]
    public async Task WhatAViewDropsBeforeItsFirstResultIsKept()
    {
        Assert.Equal(["undecodable|1"], await _sql.RunAsync("""
            CREATE STREAM lines (line text) WITH (topic = 'events', format = 'raw');
            INSERT INTO lines VALUES ('{"op":"r","after":{"id":1}}'), ('{"op":"r","after":{"id":"x"}}');
            CREATE TABLE events (id int PRIMARY KEY) WITH (format = 'debezium-json');
            CREATE MATERIALIZED VIEW v AS SELECT count(*) FROM events;
            CREATE STREAM dropped (reason text, "offset" bigint) WITH (topic = 'v.dropped');
            TABLE dropped
            """));
        Assert.Contains("\"v\" has dropped 1 record", _sql.TakeLog());
    }

    [Theory]
    [InlineData("orders", "was deleted and created again")]
    [InlineData("spent", "the view's topic spent was deleted")]
    public async Task ATopicThatIsCreatedAgainStopsTheViewUntilItIsRebuilt(string topic, string message)
    {
        const string Rows = "INSERT INTO orders VALUES (1, 7, 1), (2, 7, 2), (3, 8, 3), (4, 8, 4), (5, 8, 5)";
        await _sql.RunAsync("PAUSE spent");
        await _sql.Engine.Server.DeleteTopicAsync(topic, Cancellation);
        await _sql.Engine.Server.CreateTopicAsync(topic, isCompacted: true, Cancellation);
        await _sql.RunAsync($"{Rows}; RESUME spent; FLUSH");
        Assert.Contains(message, _sql.Engine.Queries[0].Message);
        Assert.Equal(["7|3", "8|12"], await _sql.RunAsync(
            Spent.Sql.Replace("CREATE", "CREATE OR REPLACE", StringComparison.Ordinal) + "; TABLE spent ORDER BY 1"));
    }

    [Fact]
    public async Task ATableWhoseTopicHasLostRecordsGetsAWarning()
    {
        using var admin = new KafkaCluster(_broker.BootstrapServers);
        await admin.Topics.CreateAsync(new("old", 1), cancellation: Cancellation);
        await _sql.RunAsync("CREATE TABLE old (id int PRIMARY KEY); INSERT INTO old VALUES (1), (2); TABLE old");
        Assert.DoesNotContain("has lost", _sql.TakeLog());
        await admin.Topics.DeleteRecordsAsync(
            new Dictionary<TopicPartition, long> { [new("old", 0)] = 1 }, Cancellation);
        await _sql.RunAsync("CREATE MATERIALIZED VIEW v AS TABLE old");
        Assert.Contains("topic old has lost its first records", _sql.TakeLog());
        await _sql.RunAsync("TABLE v");
        Assert.Contains("rows may be missing, because topic old had lost", _sql.TakeLog());

        // A replacement would delete the rows that only the view still has.
        var refusal = await _sql.FailsAsync("CREATE OR REPLACE MATERIALIZED VIEW v AS SELECT id, 1 AS one FROM old");
        Assert.Contains("allow_partial", refusal.Hint);
        Assert.Equal(["2|1"], await _sql.RunAsync(
            "CREATE OR REPLACE MATERIALIZED VIEW v WITH (allow_partial) AS SELECT id, 1 AS one FROM old; TABLE v"));

        const string Count = "MATERIALIZED VIEW n AS SELECT count(*) FROM events";
        await _sql.RunAsync($"CREATE STREAM events (id int) WITH (topic = 'old'); CREATE {Count}");
        Assert.Contains("allow_partial", (await _sql.FailsAsync($"CREATE OR REPLACE {Count}")).Hint);
    }

    [Fact]
    public async Task ANodeWithAnOldCatalogDoesNotWriteAfterItsFence()
    {
        var (engine, stale) = (_sql.Engine, _sql.Engine.Catalog.Current);
        await _sql.RunAsync("PAUSE spent");
        using var runner = new ViewRunner(new(engine.Host with { NodeId = 2 }, engine.Server, engine.Catalog),
            stale, stale.Entries["spent"], () => { });
        await Poll.Until(() => runner.Status.State != QueryState.Starting, _sql.TakeLog);
        Assert.Equal("another statement has changed the view", runner.Status.Message);
    }

    [Fact]
    public async Task OneUsersOpenCursorsLeavePlacesForOthers()
    {
        using var session = _sql.Engine.OpenSession(new SqlCaller("ann"));
        var cursors = new List<IAsyncEnumerator<SqlBatch>>();
        for (var i = 0; i < _sql.Engine.Host.MaxStatementsPerUser; i++)
            await OpenAsync();
        Assert.Contains("sql.max.statements.per.user", (await Assert.ThrowsAsync<SqlException>(OpenAsync)).Hint);
        Assert.Equal(["1"], await _sql.RunAsync("SELECT 1"));
        await Task.WhenAll(cursors.Select(cursor => cursor.DisposeAsync().AsTask()));
        await OpenAsync();
        await cursors[^1].DisposeAsync();

        async Task OpenAsync()
        {
            var result = await session.ExecuteAsync(Parser.Parse("SELECT 1")[0], [], Cancellation);
            cursors.Add(result.Batches.GetAsyncEnumerator(Cancellation));
            await cursors[^1].MoveNextAsync();
        }
    }

    [Theory]
    [InlineData("SELECT repeat(id::text, 700000) FROM orders")]
    [InlineData("SUBSCRIBE (SELECT id, repeat('x', 700000) FROM orders)")]
    public async Task LargeRowsComeInSmallBatches(string query)
    {
        await _sql.RunAsync("PAUSE spent");
        await using var unlimited = new SqlClient(_broker.BootstrapServers);
        using var session = unlimited.Engine.OpenSession(new SqlCaller(null));
        var result = await session.ExecuteAsync(Parser.Parse(query)[0], [], Cancellation);
        Assert.Equal(2, (await result.Batches.FirstAsync(it => it.Rows.Count > 0, Cancellation)).Rows.Count);
    }
}
