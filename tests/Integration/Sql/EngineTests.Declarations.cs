using Microsoft.Extensions.Time.Testing;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Planning;
using Millrace.Streams.Queries;
using Millrace.Streams.Values;

namespace Millrace.Integration.Sql;

public sealed partial class EngineTests
{
    [Fact]
    public async Task ReadersAreWarnedWhileARowIsStale()
    {
        await _sql.RunAsync("""
            CREATE TABLE written (id int PRIMARY KEY, price text) WITH (topic = 'plans');
            CREATE TABLE plans (id int PRIMARY KEY, price int);
            INSERT INTO written VALUES (1, '10');
            CREATE MATERIALIZED VIEW offers AS TABLE plans;
            CREATE MATERIALIZED VIEW total AS SELECT sum(price) FROM offers;
            INSERT INTO written VALUES (1, 'free'); FLUSH
            """);
        await _sql.RestartAsync();
        await _sql.RunAsync("FLUSH");
        foreach (var view in new[] { "offers", "total" })
        {
            _sql.TakeLog();
            await _sql.RunAsync($"TABLE {view}");
            Assert.Contains("may be out of date", _sql.TakeLog(), StringComparison.Ordinal);
        }
        await _sql.RunAsync("INSERT INTO written VALUES (1, '20'); FLUSH");
        _sql.TakeLog();
        Assert.Equal(["20"], await _sql.RunAsync("TABLE total"));
        Assert.Equal("", _sql.TakeLog());
    }

    [Fact]
    public async Task ADeclarationMatchesTheKeysAndFieldsOfItsRecords()
    {
        var halfKey = await _sql.FailsAsync("""
            CREATE TABLE lines (invoice int, line int, PRIMARY KEY (invoice, line));
            INSERT INTO lines VALUES (1, 1), (1, 2);
            CREATE TABLE half (invoice int PRIMARY KEY) WITH (topic = 'lines');
            CREATE MATERIALIZED VIEW counted AS SELECT count(*) FROM half
            """);
        Assert.Equal(SqlState.InvalidDefinition, halfKey.State);
        Assert.Contains("(invoice, line)", halfKey.Message, StringComparison.Ordinal);

        await _sql.RunAsync("""
            CREATE STREAM lines_of_trades (line text) WITH (topic = 'trades', format = 'raw');
            INSERT INTO lines_of_trades VALUES ('{"T": "x", "t": 1}'), ('{"t": 2, "T": "y"}');
            CREATE STREAM trades (t bigint);
            CREATE STREAM both_fields ("t" bigint, "T" text) WITH (topic = 'trades')
            """);
        Assert.Equal(["1", "2"], await _sql.RunAsync("TABLE trades"));
        Assert.Equal(["1|x", "2|y"], await _sql.RunAsync("SELECT t, \"T\" FROM both_fields"));

        // Kafka's IntegerSerializer writes four bytes, the most significant first.
        Assert.Equal([@"\x00000102"], await _sql.RunAsync("""
            CREATE TABLE films (id int PRIMARY KEY) WITH (key_format = 'kafka');
            INSERT INTO films VALUES (258); SELECT _key FROM films
            """));
    }

    [Fact]
    public async Task AViewIsNotRebuiltIfCompactionMayHaveRemovedUnchangedValues()
    {
        // INSERT creates a compacted topic.
        await _sql.RunAsync("""
            CREATE TABLE events (id int PRIMARY KEY, op text, after jsonb);
            INSERT INTO events VALUES (1, 'c', '{"id": 1, "n": 1, "body": "long"}');
            CREATE TABLE numbers (id int PRIMARY KEY, n int) WITH (topic = 'events', format = 'debezium-json');
            CREATE TABLE texts (id int PRIMARY KEY, body text) WITH (topic = 'events', format = 'debezium-json');
            CREATE MATERIALIZED VIEW of_numbers AS TABLE numbers;
            CREATE MATERIALIZED VIEW of_texts AS TABLE texts
            """);
        Assert.NotNull((await UpgradeAsync("of_numbers")).Rebuilds);
        var refusal = await Assert.ThrowsAsync<SqlException>(() => UpgradeAsync("of_texts"));
        Assert.Contains("compaction may have removed", refusal.Message, StringComparison.Ordinal);

        // The state stands for that of a release with other tables.
        async Task<Positions> UpgradeAsync(string name)
        {
            var catalog = await _sql.Engine.CatalogAsync(Cancellation);
            using var state = new ViewState(_sql.Engine.Host, catalog.Entries[name] with { Id = $"earlier_{name}" });
            state.Positions = new Positions { IsLive = true };
            state.Layout = new StateLayout([]);
            var view = catalog.RelationOf(catalog.Entries[name]);
            return await new StateUpgrade(view, state, _sql.Engine.Server, _ => { }).ApplyAsync(Cancellation);
        }
    }

    [Fact]
    public async Task AReplacementDoesNotPublishNullForAValueThatTheTopicLacks()
    {
        const string Replace = "CREATE OR REPLACE MATERIALIZED VIEW v";
        await _sql.RunAsync("""
            CREATE TABLE events (id int PRIMARY KEY, op text, after jsonb);
            INSERT INTO events VALUES (1, 'u', '{"id": 1, "body": "__debezium_unavailable_value"}');
            CREATE TABLE texts (id int PRIMARY KEY, body text) WITH (topic = 'events', format = 'debezium-json');
            CREATE MATERIALIZED VIEW v AS SELECT id FROM texts
            """);
        var refusal = await _sql.FailsAsync($"{Replace} AS TABLE texts");
        Assert.Contains("no longer has the value of column \"body\"", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(["1"], await _sql.RunAsync("TABLE v"));
        Assert.Equal(["1"], await _sql.RunAsync(
            $"{Replace} WITH (allow_partial) AS TABLE texts; SELECT id FROM v WHERE body IS NULL"));
    }

    [Fact]
    public async Task ValuesThatLookAlikeStayApart()
    {
        Assert.Equal(["2|2"], await _sql.RunAsync("""
            CREATE TABLE docs (id int PRIMARY KEY, body jsonb);
            INSERT INTO docs VALUES (1, '{"a": null}'), (2, '{}');
            CREATE MATERIALIZED VIEW by_a AS SELECT body -> 'a' AS a, count(*) AS n FROM docs GROUP BY 1;
            SELECT count(*), sum(n) FROM by_a
            """));
        Assert.Equal(["2|NaN"],
            await _sql.RunAsync("SELECT count(*), stddev(x) FROM (VALUES (1::float8), ('NaN')) t (x)"));
    }

    [Fact]
    public async Task AWindowStaysOpenWhileItsConnectorIsBehind()
    {
        var connector = new TopicSource("shop", new Dictionary<string, string>(), "PAUSED");
        var declared = SimulatedView.CatalogOf("""
            CREATE STREAM s (at timestamptz, WATERMARK FOR at AS at) WITH (format = 'debezium-json');
            CREATE MATERIALIZED VIEW v AS SELECT count(*) FROM TUMBLE(s, at, '5 s') GROUP BY window_end EMIT FINAL
            """);
        var random = new Random(1);
        var topics = new MemoryTopics(random, maxFetch: 4);
        topics.Add("s", 0, null, """{"op":"c","after":{"at":"2024-01-01T00:00:01Z"}}""");
        var time = new FakeTimeProvider();
        var catalog = new Catalog(declared.Entries) { SourceOf = _ => connector };
        using var view = new SimulatedView(catalog, topics, random, spills: false, time);
        await PassAMinuteAsync();
        connector = connector with { State = "RUNNING", LagSeconds = 60 };
        await PassAMinuteAsync();
        Assert.Empty(view.Rows);
        connector = connector with { LagSeconds = 0 };
        topics.Add("s", 0, null, """{"op":"c","after":{"at":"2024-01-01T00:00:02Z"}}""");
        await PassAMinuteAsync();
        Assert.Equal(["2"], view.Rows);

        async Task PassAMinuteAsync()
        {
            for (var second = 0; second < 60; second++, time.Advance(TimeSpan.FromSeconds(1)))
                await view.EpochAsync(crashes: false);
        }
    }
}
