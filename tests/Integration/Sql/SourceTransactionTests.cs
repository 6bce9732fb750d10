using Microsoft.Extensions.Time.Testing;

namespace Millrace.Integration.Sql;

/// <summary>Epochs follow the transactions of the source database, however its topics are fetched.</summary>
public sealed class SourceTransactionTests
{
    private const string Bank = """
        CREATE TABLE a (id int PRIMARY KEY, cents int) WITH (topic = 'db.public.a', format = 'debezium-json');
        CREATE TABLE b (id int PRIMARY KEY, cents int) WITH (topic = 'db.public.b', format = 'debezium-json');
        CREATE MATERIALIZED VIEW ina AS SELECT coalesce(sum(cents), 0) AS cents FROM a;
        CREATE MATERIALIZED VIEW inb AS SELECT coalesce(sum(cents), 0) AS cents FROM b;
        CREATE MATERIALIZED VIEW v AS SELECT ina.cents + inb.cents AS total, ina.cents FROM ina, inb
        """;

    private readonly FakeTimeProvider _time = new(DateTimeOffset.UnixEpoch.AddYears(50));
    private readonly int[,] _balances = new int[2, 20];
    private readonly List<(int Partition, string Value)> _lost = [];
    private int _transactions;
    private string? _lastEnd;

    /// <summary>How far the connector is behind its database.</summary>
    private TimeSpan _lag;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task EveryEpochIsAStateOfTheDatabase(int seed)
    {
        var random = new Random(seed);
        var (topics, states) = (new MemoryTopics(random, maxFetch: 4), new List<string> { "0|0" });
        for (var i = 0; i < 80; i++)
            states.Add(Transfer(topics, random, transfers: i % 10 == 0 ? 15 : 1));
        using var view = Start(topics, random);
        var seen = new HashSet<string>();
        while (!view.IsCaughtUp || view.Rows is [] || view.Rows[0] != states[^1])
        {
            await view.EpochAsync(crashes: random.Next(8) == 0);
            Assert.All(view.Rows, row => Assert.Contains(row, states));
            seen.UnionWith(view.Rows);
        }
        Assert.InRange(seen.Count, 10, states.Count);
    }

    [Theory]
    [InlineData("db.transaction")]
    [InlineData("db.public.b")]
    public async Task AnIncompleteTransactionWaitsUntilItIsHistory(string lost)
    {
        var random = new Random(1);
        var topics = new MemoryTopics(random, maxFetch: 4);
        var first = Transfer(topics, random, transfers: 3);
        Transfer(topics, random, transfers: 3, lost);
        using var view = Start(topics, random);
        for (var i = 0; i < 50; i++)
            await view.EpochAsync(crashes: false);
        Assert.Equal([first], view.Rows);
        _time.Advance(TimeSpan.FromHours(2));
        await WatchAsync(view, seconds: 6);
        Assert.True(view.IsCaughtUp);
        Assert.NotEqual([first], view.Rows);
    }

    [Fact]
    public async Task ATransactionThatTimedOutIsKnownUntilItsEventsArrive()
    {
        var (random, topics) = Topics();
        var first = Transfer(topics, random, transfers: 1);
        var whole = Transfer(topics, random, transfers: 2, lost: "db.public.b");
        using var view = Start(topics, random);
        await WatchAsync(view, seconds: 20);
        Assert.Equal([first], view.Rows);
        Assert.Empty(view.Positions.MissingEvents);
        await WatchAsync(view, seconds: 15);
        view.Restore();
        await WatchAsync(view, seconds: 0);
        Assert.Equal(2, Assert.Single(view.Positions.MissingEvents).Value);
        Assert.NotEqual([whole], view.Rows);

        _lost.ForEach(it => topics.Add("db.public.b", it.Partition, null, it.Value));
        await WatchAsync(view, seconds: 0);
        Assert.Equal([whole], view.Rows);
        Assert.Empty(view.Positions.MissingEvents);
    }

    [Fact]
    public async Task AQueryThatWasHeldUpDoesNotGiveUpOnMissingEvents()
    {
        var (random, topics) = Topics();
        var first = Transfer(topics, random, transfers: 1);
        Transfer(topics, random, transfers: 1, lost: "db.public.b");
        using var view = Start(topics, random);
        await WatchAsync(view, seconds: 0);
        _time.Advance(TimeSpan.FromMinutes(5));
        await WatchAsync(view, seconds: 0);
        Assert.Equal([first], view.Rows);
    }

    [Fact]
    public async Task TheOldEventsOfAConnectorThatCatchesUpWaitForTheirEnd()
    {
        var (random, topics) = Topics();
        var first = Transfer(topics, random, transfers: 10);
        using var view = Start(topics, random);
        await WatchAsync(view, seconds: 0);
        _time.Advance(TimeSpan.FromHours(3));
        _lag = TimeSpan.FromHours(2);
        Transfer(topics, random, transfers: 1, lost: "db.transaction");
        await WatchAsync(view, seconds: 2);
        Assert.Equal([first], view.Rows);
    }

    [Fact]
    public async Task ARepeatedEndRecordHoldsUpNothing()
    {
        var (random, topics) = Topics();
        Transfer(topics, random, transfers: 1);
        using var view = Start(topics, random);
        await WatchAsync(view, seconds: 0);
        topics.Add("db.transaction", 0, null, _lastEnd);
        var second = Transfer(topics, random, transfers: 1);
        await WatchAsync(view, seconds: 0);
        Assert.Equal([second], view.Rows);
        Assert.Empty(view.Dropped);
    }

    [Fact]
    public async Task ASourceIsNotIdleWhileTheQueryIsHeldUp()
    {
        var (random, topics) = Topics();
        topics.Add("s", 0, null, """{"t":"2024-01-01 00:00:01"}""");
        using var view = new SimulatedView("""
            CREATE STREAM s (t timestamp, WATERMARK FOR t AS t);
            CREATE MATERIALIZED VIEW v AS SELECT count(*) FROM TUMBLE(s, t, '5 s') GROUP BY window_end EMIT FINAL
            """, topics, random, spills: false, _time);
        await WatchAsync(view, seconds: 0);
        _time.Advance(TimeSpan.FromMinutes(5));
        await view.EpochAsync(crashes: false);
        topics.Add("s", 0, null, """{"t":"2024-01-01 00:00:02"}""");
        await WatchAsync(view, seconds: 16);
        Assert.Equal(["2"], view.Rows);
    }

    private static (Random, MemoryTopics) Topics()
    {
        var random = new Random(1);
        return (random, new MemoryTopics(random, maxFetch: 4));
    }

    /// <summary>Reads what the topics have, and then fetches once a second.</summary>
    private async Task WatchAsync(SimulatedView view, int seconds)
    {
        for (var i = -50; i < seconds; i++)
        {
            _time.Advance(TimeSpan.FromSeconds(i < 0 ? 0 : 1));
            await view.EpochAsync(crashes: false);
        }
    }

    private SimulatedView Start(MemoryTopics topics, Random random) => new(Bank, topics, random, spills: false, _time);

    /// <summary>Moves money from a to b in one transaction, and returns the view's row after it.</summary>
    private string Transfer(MemoryTopics topics, Random random, int transfers, string lost = "")
    {
        var (id, now) = (++_transactions, (_time.GetUtcNow() - _lag).ToUnixTimeMilliseconds());
        for (var order = 0; order < 2 * transfers; order++)
        {
            var (table, account) = (order % 2, random.Next(20));
            _balances[table, account] += table == 0 ? -id : id;
            Add($"db.public.{"ab"[table]}", account % 2, $$"""
                {"after":{"id":{{account}},"cents":{{_balances[table, account]}}},
                 "source":{"name":"db","ts_ms":{{now}}},
                 "transaction":{"id":"{{id}}:{{random.Next()}}","total_order":{{order}}},"op":"u"}
                """);
        }
        Add("db.transaction", 0, _lastEnd = $$"""
            {"status":"END","id":"{{id}}:1","ts_ms":{{now}},"data_collections":[
             {"data_collection":"public.c","event_count":1},
             {"data_collection":"public.a","event_count":{{transfers}}},
             {"data_collection":"public.b","event_count":{{transfers}}}]}
            """);
        return $"0|{Enumerable.Range(0, 20).Sum(account => _balances[0, account])}";

        void Add(string topic, int partition, string value)
        {
            if (topic == lost)
                _lost.Add((partition, value));
            else
                topics.Add(topic, partition, null, value);
        }
    }
}
