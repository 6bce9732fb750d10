using System.Text.Json;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Formats;
using Millrace.Streams.Operators;
using Millrace.Streams.Planning;
using Millrace.Streams.State;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Unit.Streams;

/// <summary>Single cases of decoding, operators and plans that the comparison with DuckDB does not reach.</summary>
public sealed class ViewTests : IDisposable
{
    private const string Relations = """
        CREATE TABLE t (id int PRIMARY KEY, note text, price numeric(6, 2), at timestamp(3), day date,
            WATERMARK FOR at AS at) WITH (format = 'debezium-json');
        CREATE STREAM s (id int, x double precision, at timestamp, WATERMARK FOR at AS at);
        CREATE TABLE d (id int PRIMARY KEY, note text, size AS length(note)) WITH (format = 'debezium-json');
        CREATE TABLE m (_id text PRIMARY KEY, n bigint, price numeric, at timestamptz, u uuid, more jsonb)
            WITH (format = 'debezium-json');
        CREATE TABLE u (id int PRIMARY KEY, x double precision)
        """;

    private readonly StateStore _store = StateStore.Temporary(Path.GetTempPath(), new StateLimits());
    private readonly List<string> _dropped = [];
    private OperatorContext _context = null!;
    private Dataflow _dataflow = null!;
    private Output _output = null!;
    private QueryPlan _plan = null!;

    [Fact]
    public void DebeziumEventsReplaceDeleteAndTruncate()
    {
        Start("TABLE t");
        Push("t", """{"after":{"id":1,"note":"long","price":"AMg=","at":1500,"day":1},"op":"r"}""");
        Push("t", """{"after":{"id":2},"op":"c"}""");
        Assert.Equal(["1|long|2.00|1970-01-01 00:00:01.5|1970-01-02", "2||||"], Epoch());
        Push("t", """
            {"schema":{"type":"struct","fields":[{"field":"after","type":"struct","fields":[
              {"field":"price","type":"bytes","name":"org.apache.kafka.connect.data.Decimal",
               "parameters":{"scale":"1"}},
              {"field":"at","type":"int64","name":"io.debezium.time.MicroTimestamp"}]}]},
             "payload":{"after":{"id":1,"note":"__debezium_unavailable_value","price":"/w==","at":2000},"op":"u"}}
            """);
        Push("t", """{"before":{"id":0},"after":null,"op":"d"}""", key: """{"id":2}""");
        Assert.Equal(["-2||||", "1|long|-0.10|1970-01-01 00:00:00.002|"], Epoch());
        Push("t", """{"op":"t"}""");
        Assert.StartsWith("-1|long", Assert.Single(Epoch()), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void AChangeOfKeyKeepsTheValuesThatWereNotSent(bool deletesFirst)
    {
        Start("TABLE d");
        Push("d", """{"after":{"id":1,"note":"long"},"op":"r"}""");
        Epoch();
        Action[] halves =
        [
            () => Push("d", """{"before":{"id":1},"op":"d"}""", header: ("__debezium.newkey", """{"id":2}""")),
            () => Push("d", """{"after":{"id":2,"note":"__debezium_unavailable_value"},"op":"c"}""",
                header: ("__debezium.oldkey", """{"id":1}""")),
        ];
        halves[deletesFirst ? 0 : 1]();
        halves[deletesFirst ? 1 : 0]();
        Assert.Equal(["-1|long|4", "2|long|4"], Epoch().Order(StringComparer.Ordinal));
        Push("d", """{"before":{"id":2},"op":"d"}""");
        Assert.Equal(["-2|long|4"], Epoch());
        Assert.Equal((0, null), (_store.Bytes, _dataflow.Sources.Single().UnknownColumn));
        halves[1]();
        Assert.Equal("note", _dataflow.Sources.Single().UnknownColumn);
    }

    [Fact]
    public void AChangeEventIsNoPlainRow()
    {
        Start("SELECT id FROM s");
        Assert.Contains("debezium-json", Assert.Throws<SqlException>(() =>
            Push("s", """{"before":null,"after":{"id":1},"source":{},"op":"c"}""")).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("SELECT array_agg(id ORDER BY x DESC), string_agg(x::text, '-' ORDER BY id DESC) FROM u",
        "{3,1,2}|5-7")]
    [InlineData("SELECT jsonb_agg(public.u.x ORDER BY x NULLS FIRST) FROM public.u", "[null, 5, 7]")]
    [InlineData("SELECT id, first_value(x) OVER w, last_value(x) OVER w FROM u WINDOW w AS (ORDER BY id)",
        "1|7|7 2|7|5 3|7|")]
    [InlineData("SELECT id, first_value(x) OVER (ORDER BY id DESC ROWS 1 PRECEDING) FROM u", "1|5 2| 3|")]
    [InlineData("SELECT id FROM u a WHERE EXISTS (SELECT 1 FROM u WHERE u.x < a.x LIMIT 1)", "1")]
    [InlineData("SELECT DISTINCT ON (x > 0) id FROM u ORDER BY x > 0, x", "2 3")]
    public void ResultsFollowTheirOrderThroughUpdates(string query, string expected)
    {
        Start(query);
        Array.ForEach(["""{"id":1,"x":0}""", """{"id":2,"x":5}""", """{"id":3}""", """{"id":1,"x":7}"""],
            value => Push("u", value));
        Assert.Equal(expected, string.Join(' ', Epoch().Order(StringComparer.Ordinal)));
    }

    [Fact]
    public void MongoDbDocumentsBecomeRows()
    {
        Start("TABLE m");
        Push("m", JsonSerializer.Serialize(new
        {
            op = "c",
            after = """
                {"_id": {"$oid": "5f1e"}, "n": {"$numberLong": "9007199254740993"}, "at": {"$date": 1500},
                 "price": {"$numberDecimal": "12.340"}, "u": {"$binary": "ABEiM0RVZneImaq7zN3u/w==", "$type": "04"},
                 "more": {"a": [{"$numberLong": "1"}, "x"], "b": {}}}
                """,
        }));
        Assert.Equal(
        [
            "5f1e|9007199254740993|12.340|1970-01-01 00:00:01.5+00|00112233-4455-6677-8899-aabbccddeeff|"
                + """{"a": [1, "x"], "b": {}}""",
        ], Epoch());

        // An update without its document must not turn the row into NULLs.
        var key = JsonSerializer.Serialize(new { id = """{"$oid": "5f1e"}""" });
        Assert.Throws<SqlException>(() => Push("m", """{"after":null,"op":"u"}""", key));
        Push("m", """{"after":null,"op":"d"}""", key);
        Assert.StartsWith("-5f1e|", Assert.Single(Epoch()), StringComparison.Ordinal);
    }

    [Fact]
    public void DistinctValuesCountOnceAcrossBatchesAndEpochs()
    {
        const int Values = 50, Length = OperatorContext.MaxBatchBytes / 20;
        Start($"SELECT count(DISTINCT lpad(id::text, {Length})), "
            + $"count(DISTINCT lpad(id::text, {Length})) FILTER (WHERE x > 0) AS positive FROM s");
        for (var id = 0; id < 2 * Values; id++)
            Push("s", $$"""{"id":{{id % Values}},"x":{{id % 7}}}""");
        Assert.Equal([$"{Values}|{Values}"], Epoch());
        Push("s", """{"id":0,"x":1}""");
        Push("s", """{"id":-1,"x":0}""");
        Assert.Equal([$"{Values + 1}|{Values}"], Epoch());
    }

    [Fact]
    public void RowsThatExpireInTheirEpochAreNeverLogged()
    {
        const int Rows = 50, Length = OperatorContext.MaxBatchBytes / 20;
        var logged = 0;
        _store.Changelog = (_, _, _, _) => logged++;
        Start($"SELECT a.id FROM s a JOIN s b ON lpad(a.id::text, {Length}) = lpad(b.id::text, {Length}) "
            + "AND b.at BETWEEN a.at AND a.at + INTERVAL '1' SECOND");
        for (var id = 0; id < Rows; id++)
            Push("s", $$"""{"id":{{id}},"at":{{id}}}""");

        Assert.Equal(Rows, Epoch(watermarkMs: 5000).Count);
        Assert.Equal((0, 0), (_store.Bytes, logged));
    }

    [Fact]
    public void AnAsOfJoinSeesTheVersionOfItsTimeAndForgetsOlderOnes()
    {
        Start("SELECT s.x, note FROM s LEFT JOIN t FOR SYSTEM_TIME AS OF s.at ON s.id = t.id");
        foreach (var time in new[] { 5, 10, 25, 30 })
            Push("s", $$"""{"id":1,"x":{{time}},"at":{{time}}}""");
        Push("t", """{"after":{"id":1,"note":"a","at":10},"op":"c"}""");
        Push("t", """{"after":{"id":1,"note":"b","at":20},"op":"u"}""");
        Assert.Equal(["5|", "10|a"], Epoch(watermarkMs: 21));
        Push("t", """{"before":{"id":1},"source":{"ts_ms":30},"op":"d"}""");
        Assert.Equal(["25|b", "30|"], Epoch(watermarkMs: 31));
        Assert.Equal(0, _store.Bytes);
    }

    [Fact]
    public void AGracePeriodKeepsAWindowOpenAndItsCloseFreesTheState()
    {
        Start("SELECT count(DISTINCT x) FROM TUMBLE(s, at, '1 s') GROUP BY window_end EMIT FINAL GRACE PERIOD '2 s'");
        Assert.Empty(Epoch(watermarkMs: 2999));
        Push("s", """{"x":1,"at":999}""");
        Assert.Equal(["1"], Epoch(watermarkMs: 3000));
        Push("s", """{"x":2,"at":999}""");
        Assert.Empty(Epoch());
        Assert.Equal(["late"], _dropped);
        Assert.Equal(0, _store.Bytes);
    }

    [Fact]
    public void ARetractionLeavesNoRoundingErrorAndNoInfinity()
    {
        Start("SELECT sum(x) FROM u");
        foreach (var x in new[] { "1e300", "\"Infinity\"", "\"NaN\"", "0.5" })
        {
            Push("u", $$"""{"id":1,"x":{{x}}}""");
            Push("u", """{"id":2,"x":1}""");
        }
        Assert.Equal(["1.5"], Epoch());
    }

    [Fact]
    public void AFailedRowIsReportedOnlyIfItOutlastsItsEpoch()
    {
        Start("SELECT id, 6 / x::int AS share FROM u");
        Push("u", """{"id":1,"x":0}""");
        Push("u", """{"id":2,"x":0}""");
        Push("u", """{"id":1,"x":2}""");
        Assert.Equal(["1|3"], Epoch());
        Assert.Equal(["error"], _dropped);
        Push("u", """{"id":2,"x":3}""");
        Assert.Equal(["2|2"], Epoch());
        Assert.Equal(["error"], _dropped);
    }

    [Theory]
    [InlineData("SELECT id FROM s LIMIT extract(hour FROM now())::int", "now() in a constant")]
    [InlineData("SELECT id FROM s WHERE generate_series(1, id) = 1", "a set-returning function in WHERE")]
    [InlineData("SELECT sum(x) OVER (ROWS 1 FOLLOWING) FROM s", "a frame cannot end before its start")]
    [InlineData("SELECT sum(x) OVER (ORDER BY x RANGE -1 PRECEDING) FROM s", "the value must not be negative")]
    [InlineData("SELECT * FROM s MATCH_RECOGNIZE (ORDER BY at PATTERN (a b+))", "a greedy quantifier at the end")]
    [InlineData("SELECT * FROM s MATCH_RECOGNIZE (ORDER BY at PATTERN (a) DEFINE b AS true)", "pattern variable")]
    [InlineData("SELECT * FROM s MATCH_RECOGNIZE (ORDER BY id PATTERN (a))", "MATCH_RECOGNIZE must first order")]
    public void WhatCannotBeMaintainedIsRefused(string query, string message) =>
        Assert.StartsWith(message, Assert.Throws<SqlException>(() => Start(query)).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("SELECT count(*) FROM s WHERE at > now() - interval '1 h'", "bounded by the number of keys")]
    [InlineData("SELECT id FROM s WHERE at > now() - interval '1 h'", "bounded by time")]
    [InlineData("SELECT count(*) FILTER (WHERE at > now() - interval '1 h') FROM s", "bounded by the number of keys")]
    [InlineData("SELECT now() - at AS age FROM s", "UNBOUNDED")]
    [InlineData("SELECT id FROM s WHERE x > 1", "none")]
    [InlineData("SELECT window_end, count(*) FROM HOP(s, at, '1 s', '5 s') GROUP BY 1", "bounded by time")]
    [InlineData("SELECT a.x FROM s a, s b WHERE a.at BETWEEN b.at AND b.at + interval '1 h'", "bounded by time")]
    [InlineData("SELECT note FROM t JOIN u USING (id)", "bounded by the number of keys")]
    [InlineData("SELECT note FROM t JOIN s USING (id)", "UNBOUNDED")]
    public void ExplainStatesTheBound(string query, string bound)
    {
        Start(query);
        Assert.StartsWith($"State: {bound}", Explain.Lines(_plan).Last(), StringComparison.Ordinal);
    }

    /// <summary>Computing a row allocates, so the allocations show how many rows an epoch computes.</summary>
    [Theory]
    [InlineData("sum(x) OVER (ORDER BY id ROWS 1 PRECEDING)", "700|6", "701|6")]
    [InlineData("sum(x) OVER (ORDER BY id DESC RANGE 1 PRECEDING)", "699|6", "700|6")]
    [InlineData("sum(x) OVER (ORDER BY id RANGE BETWEEN 1 PRECEDING AND 1 FOLLOWING)", "699|7", "700|7", "701|7")]
    [InlineData("max(x) OVER (ORDER BY id / 2 GROUPS BETWEEN 2 FOLLOWING AND 2 FOLLOWING)", "696|5", "697|5")]
    [InlineData("lead(x, 3) OVER (ORDER BY id)", "697|5")]
    public void AChangeComputesOnlyTheBoundedFramesAroundIt(string call, params string[] expected)
    {
        const int Rows = 4000;
        Start($"SELECT id, {call} FROM u");
        for (var id = 0; id < Rows; id++)
            Push("u", $$"""{"id":{{id}},"x":1}""");
        Epoch();
        Push("u", """{"id":700,"x":5}""");

        var before = GC.GetAllocatedBytesForCurrentThread();
        var changed = Epoch();

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, Rows * 32);
        Assert.Equal(expected, changed.Order(StringComparer.Ordinal));
    }

    [Fact]
    public void AFramesSumIsRetractedWithTheScaleThatItWasEmittedWith()
    {
        Start("SELECT count(*), sum(length(s::text)) FROM (SELECT id, sum(x::numeric) OVER (ORDER BY id ROWS 1 "
            + "PRECEDING) AS s FROM u) f WHERE id = 9");
        for (var id = 0; id < 10; id++)
            Push("u", $$"""{"id":{{id}},"x":{{(id == 0 ? "0.25" : "1")}}}""");
        Epoch();
        Push("u", """{"id":9,"x":1.125}""");
        Assert.Equal([$"1|{"2.125".Length}"], Epoch());
    }

    public void Dispose() => _store.Dispose();

    internal static Millrace.Protocol.Records.Record RecordOf(string value, string key, (string, string)? header) =>
        new()
        {
            HasKey = key.Length > 0,
            Key = System.Text.Encoding.UTF8.GetBytes(key),
            HasValue = true,
            Value = System.Text.Encoding.UTF8.GetBytes(value),
            HeaderBytes = System.Text.Encoding.UTF8.GetBytes(header is var (name, text)
                ? $"{(char)(2 * name.Length)}{name}{(char)(2 * text.Length)}{text}" : ""), // Short zigzag lengths.
        };

    private void Start(string query)
    {
        var catalog = Parser.Parse($"{Relations}; CREATE MATERIALIZED VIEW v AS {query}").Cast<CreateStatement>()
            .Select(it => new CatalogEntry(it.Name.Text, it.Kind, it.Text, it.Name.Text))
            .Aggregate(Catalog.Empty, (all, entry) => all.With(entry.Name, entry));
        _plan = catalog.RelationOf(catalog.Entries["v"]).Plan!;
        _context = new OperatorContext(_store, row => _dropped.Add(row.Reason), TestContext.Current.CancellationToken);
        _output = new Output(_plan, _context);
        _dataflow = new Dataflow(_plan.Root, _context, _output.Push);
    }

    private void Push(string relation, string value, string key = "", (string Name, string Value)? header = null)
    {
        var source = _dataflow.Sources.Single(it => it.Relation.Name == relation);
        var row = new Datum[Source.WidthOf(source.Relation)];
        var record = RecordOf(value, key, header);
        source.Apply(new RowDecoder(source.Relation, source.Needs).Decode(0, record, row), row);
    }

    /// <summary>Returns the new rows, and the deleted ones after a minus.</summary>
    private List<string> Epoch(long? watermarkMs = null)
    {
        if (watermarkMs is { } time)
            _context.Watermarks["s"] = _context.Watermarks["t"] = time * Times.Millisecond;
        _dataflow.Flush();
        return [.. _output.Drain().Select(change => (change.After is null ? "-" : "") + string.Join('|',
            (change.After ?? change.Before)!.Zip(_plan.Columns, (it, column) => SqlText.Format(it, column.Type))))];
    }
}
