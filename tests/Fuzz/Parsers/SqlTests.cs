using System.Text.RegularExpressions;
using Millrace.Streams.Binding;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Formats;
using Millrace.Streams.Operators;
using Millrace.Streams.Planning;
using Millrace.Streams.Queries;
using Millrace.Streams.Sessions;
using Millrace.Streams.State;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Fuzz.Parsers;

/// <summary>
/// Mutated SQL is planned or refused with a place, and what is planned runs over mutated records. The only exception
/// that may escape the parser, the binder or a decoder is <see cref="SqlException"/>, and none escapes an operator.
/// </summary>
public sealed partial class SqlTests
{
    private const string Definitions = """
        CREATE TABLE t (id int PRIMARY KEY, s text, n numeric(8, 2), at timestamp, WATERMARK FOR at AS at)
            WITH (format = 'debezium-json');
        CREATE STREAM e (id bigint, s varchar(9), d double precision, at timestamptz, a int[], j jsonb,
            m map<text, date>, r struct<x uuid, y interval>, c AS id + 1,
            WATERMARK FOR at AS at - INTERVAL '5' SECOND);
        CREATE MATERIALIZED VIEW v AS SELECT s, count(*) AS n FROM e GROUP BY s;
        CREATE FUNCTION f(k int DEFAULT 1) RETURNS SETOF t LANGUAGE sql STRICT AS $$ SELECT * FROM t WHERE id < k $$
        """;

    private const string Row = """
        {"id":1,"s":"a\u00e9","n":"AQI=","d":1.5,"at":"2024-01-01T00:00:00Z","a":[1,null],
         "j":{"k":[1]},"m":{"k":3},"r":{"y":"1s"}}
        """;

    private const string Statements = """
        SELECT id, s || 'x', -d * 2 / id, a[1], j -> 'k' ->> 0, m['k'], (r).y, CASE WHEN s LIKE 'a%' THEN 1 END FROM e
        SELECT DISTINCT ON (s) s, n::int, CAST(at AS date) FROM t WHERE id BETWEEN 1 AND 2 OR s IN ('a', NULL) LIMIT 3
        SELECT s, sum(d), avg(id), stddev(d) FROM e GROUP BY 1
        SELECT string_agg(s, ','), count(DISTINCT c) FILTER (WHERE d > 0) FROM e
        SELECT window_end, max(d) FROM TABLE(HOP(TABLE e, DESCRIPTOR(at), '1 s', '2 s')) GROUP BY window_end EMIT FINAL
        SELECT s, SESSION_START(at, '1 s'), count(*) FROM e GROUP BY s, SESSION(at, '1 s') HAVING min(id) > 0
        SELECT * FROM ABSENT(e PARTITION BY (s, id), at, INTERVAL 30 SECONDS), UNNEST(a) AS u (x)
        SELECT e.id, t.s FROM e LEFT JOIN t FOR SYSTEM_TIME AS OF e.at ON e.id = t.id FULL JOIN v USING (n)
        SELECT x.id FROM e x JOIN e y ON x.s = y.s AND x.at BETWEEN y.at AND y.at + INTERVAL '1' MINUTE
        WITH w (i) AS (SELECT id FROM t UNION SELECT 1) SELECT (SELECT max(i) FROM w) FROM v WHERE n NOT IN (TABLE w)
        SELECT * FROM (SELECT *, row_number() OVER (PARTITION BY s ORDER BY n DESC) AS k FROM t) q WHERE k <= 2
        SELECT lag(s, 1, 'z') OVER w, sum(d) OVER (ORDER BY at ROWS 2 PRECEDING) FROM e WINDOW w AS (ORDER BY at)
        SELECT extract(hour FROM at), to_char(at, 'YYYY'), substring(s FROM 2), round(n, 1), lpad(s, id), s ~ s FROM t
        SELECT string_agg(s, ',' ORDER BY at DESC), array_agg(id ORDER BY d), jsonb_agg(at) FROM e WHERE j @> j OR j ? s
        SELECT first_value(n) OVER (ORDER BY at), to_date(s, s), at + INTERVAL '1 year', (id, s) < (1, 'b') FROM t
        SELECT (SELECT max(d) FROM e WHERE e.s = t.s), id IN (SELECT n FROM v WHERE v.s < t.s) FROM t ORDER BY n
        SELECT t.id, q.* FROM t LEFT JOIN LATERAL (SELECT d FROM e WHERE e.id > t.id ORDER BY at LIMIT 2) q ON d > n
        SELECT s, grouping(s, id) FROM t GROUP BY ROLLUP (s, id), CUBE (n) EXCEPT ALL TABLE v INTERSECT TABLE v
        SELECT nth_value(s, 2) OVER (ORDER BY n GROUPS BETWEEN 1 PRECEDING AND 2 FOLLOWING EXCLUDE TIES) FROM t
        SELECT ntile(2) OVER (), sum(d) OVER (ORDER BY at RANGE BETWEEN '2 s' PRECEDING AND '1 s' PRECEDING) FROM e
        SELECT unnest(a), generate_series(1, id), o FROM e LEFT JOIN unnest(a) WITH ORDINALITY u (x, o) ON true
        SELECT ARRAY(SELECT s FROM t ORDER BY n) FROM e WHERE at > now() AND id < ALL (SELECT n FROM v)
        SELECT * FROM e MATCH_RECOGNIZE (ORDER BY at MEASURES sum(x.d) AS k PATTERN (x{1,2} z+?) DEFINE z AS d > x.d)
        WITH RECURSIVE w (i) AS (SELECT id FROM t UNION SELECT e.id FROM w JOIN e ON c = i) SELECT to_jsonb(w.*) FROM w
        SELECT percentile_cont(0.5) WITHIN GROUP (ORDER BY d), rank(1) WITHIN GROUP (ORDER BY c), count(e) FROM e
        SELECT now() - e.at, age(t.at), t IS NULL, f(k => c) FROM e LEFT JOIN t ON t.at > now() OR d = 1, f(1) g
        SUBSCRIBE (SELECT id FROM e WHERE EXISTS (SELECT 1 FROM t WHERE t.s = e.s)) WITH (progress) ENVELOPE UPSERT
        INSERT INTO t (id, s) VALUES (1, E'\n'), ($1, $$x$$); DROP VIEW IF EXISTS v CASCADE; EXPLAIN v; SHOW QUERIES
        CREATE SINK k FROM v WITH ('a.b' = 1); ALTER VIEW v SET (engine = 'flink'); /* x */ EXPORT VIEW v AS FLINK SQL
        """;

    private static readonly int Seed = int.Parse(Environment.GetEnvironmentVariable("MILLRACE_SEED") ?? "1", null);
    private static readonly int Cases = Environment.GetEnvironmentVariable("MILLRACE_FAULTS") == "full" ? 300_000
        : 5000;

    private static readonly Catalog Catalog = Parser.Parse(Definitions).Cast<CreateStatement>().Aggregate(Catalog.Empty,
        (all, it) => all.With(it.Name.Text, new CatalogEntry(it.Name.Text, it.Kind, it.Text, it.Name.Text)));

    [Fact]
    public void MutatedStatementsRunOrAreRefused()
    {
        var (random, planned, failures) = (new Random(Seed), 0, new Dictionary<string, string>());
        var seeds = Statements.Split('\n').Concat(Definitions.Split(';')).Select(Split).ToList();
        string[] words = [.. seeds.SelectMany(it => it).Distinct(), "9223372036854775807", "1e999", "'9999-12-31'",
            "\0", "\""];
        for (var i = 0; i < Cases; i++)
        {
            var sql = Mutate(random, seeds[i % seeds.Count], words, " ");
            try
            {
                planned += Parser.Parse(sql).Count(statement => Run(statement, random));
            }
            catch (SqlException e) when (e.At.Line > 0)
            {
                Assert.InRange(e.At.Offset, 0, sql.Length);
            }
            catch (Exception e)
            {
                failures.TryAdd($"{e.StackTrace}", $"{sql}\n{string.Join('\n', $"{e}".Split('\n').Take(7))}");
            }
        }
        Assert.True(failures.Count == 0, string.Join("\n\n", failures.Values.Take(10)));
        Assert.InRange(planned, Cases / 50, Cases);
    }

    [Theory]
    [InlineData("SELECT ", "(", "1", ")")]
    [InlineData("SELECT ", "NOT ", "true", "")]
    [InlineData("SELECT 1", "", "", " + 1")]
    [InlineData("SELECT 1", "", "", " UNION SELECT 1")]
    [InlineData("SELECT 1::", "array<", "int", ">")]
    [InlineData("", "SELECT * FROM (", "SELECT 1", ") q")]
    [InlineData("SELECT 1 FROM t", "", "", ", t")]
    [InlineData("SELECT 1 WHERE true", "", "", " AND EXISTS (SELECT 1)")]
    public void DeepNestingIsRefused(string start, string open, string middle, string close) => Assert.Equal(
        SqlState.TooComplex, Refusal(start + string.Concat(Enumerable.Repeat(open, 20_000)) + middle
            + string.Concat(Enumerable.Repeat(close, 20_000))).State);

    [Fact]
    public void WhatWouldGrowExponentiallyIsShared() => Assert.True(Run(Parser.Parse("WITH q0 AS (SELECT 1 FROM t)"
        + string.Concat(Enumerable.Range(0, 400).Select(i => $", q{i + 1} AS (TABLE q{i} UNION TABLE q{i})"))
        + " TABLE q400")[0], new Random(1)));

    [Theory]
    [InlineData("SELEC 1",
        "line 1, column 1: syntax error at or near \"SELEC\" (SQLSTATE 42601). Did you mean \"SELECT\"?")]
    [InlineData("SELECT id FORM t",
        "line 1, column 16: syntax error at or near \"t\" (SQLSTATE 42601). Did you mean \"FROM\"?")]
    [InlineData("SELECT\r\n  idd FROM t",
        "line 2, column 3: column \"idd\" does not exist (SQLSTATE 42703). Did you mean \"id\"?")]
    [InlineData("SELECT lowr(s) FROM t",
        "line 1, column 8: function lowr(text) does not exist (SQLSTATE 42883). Did you mean \"lower\"?")]
    [InlineData("SELECT 1 INTO u FROM t",
        "line 1, column 10: SELECT INTO is not supported (SQLSTATE 0A000). Use CREATE MATERIALIZED VIEW.")]
    public void AnErrorHasItsPlaceAndTheNearestName(string sql, string expected) =>
        Assert.Equal(expected, Refusal(sql).Describe());

    [Theory]
    [InlineData("SELECT s FROM e WINDOW TUMBLING (SIZE 1 MINUTE)", "GROUP BY, which a WINDOW needs")]
    [InlineData("SELECT latest_by_offset(d) FROM e", "DISTINCT ON")]
    [InlineData("SELECT rowtime FROM e", "_timestamp")]
    [InlineData("CREATE STREAM k (id int) WITH (kafka_topic = 'k')", "VALUE_FORMAT is missing")]
    [InlineData("CREATE SOURCE k (id int) WITH (connector = 'kafka')", "CREATE STREAM")]
    [InlineData("SELECT * FROM HOP(e, at, '1 h', '1 min')", "The slide comes first")]
    [InlineData("SELECT TUMBLE_END(at, '1 s') FROM e GROUP BY TUMBLE(at, '1 h')", "size of the GROUP BY")]
    [InlineData("SELECT date_trunc('minuet', at) FROM e", "line 1, column 8: unit")]
    [InlineData("SELECT at AT TIME ZONE 'Mars' FROM e", "America/New_York")]
    [InlineData("SELECT s ~ '(' FROM e", "invalid regular expression")]
    [InlineData("SELECT to_timestamp(s, 'yyyy-MM-dd HH:mm') FROM e", "each of these once")]
    [InlineData("-- A carriage return ends a line.\rSELECT nothing", "line 2, column 8")]
    public void AMistakeIsRefusedBeforeTheFirstRow(string sql, string expected) =>
        Assert.Contains(expected, Refusal(sql).Describe(), StringComparison.Ordinal);

    private static SqlException Refusal(string sql) =>
        Assert.Throws<SqlException>(() => Run(Parser.Parse(sql)[0], new Random(1)));

    private static string[] Split(string text) => [.. Tokens().Matches(text).Select(match => match.Value)];

    private static string Mutate(Random random, string[] tokens, string[] words, string separator)
    {
        var mutated = tokens.ToList();
        for (var changes = random.Next(3); changes > 0 && mutated.Count > 0; changes--)
        {
            var at = random.Next(mutated.Count);
            var similar = Array.FindAll(words, word => char.IsLower(word[0]) == char.IsLower(mutated[at][0])
                && char.IsLetter(word[0]) == char.IsLetter(mutated[at][0]));
            if (random.Next(4) > 0)
                mutated.RemoveAt(at);
            if (random.Next(4) > 0)
                mutated.Insert(at, random.GetItems(similar.Length == 0 || random.Next(4) == 0 ? words : similar, 1)[0]);
        }
        return string.Join(separator, mutated);
    }

    private static bool Run(Statement statement, Random random)
    {
        var plan = KsqlStatements.Translate(statement, Catalog) switch
        {
            SelectStatement it => Binder.Plan(it.Query, new Emit(), Catalog.Context),
            SubscribeStatement it => Binder.Plan(it.Query, it.Emit, Catalog.Context),
            CreateStatement it => Catalog.Define(it, new CatalogEntry(it.Name.Text, it.Kind, it.Text, "new")).Plan,
            _ => null,
        };
        if (plan is null)
            return false;
        Assert.NotEmpty(Explain.Lines(plan).ToList());
        using var store = StateStore.Temporary(Path.GetTempPath(), new StateLimits());
        var context = new OperatorContext(store, row => new RowEncoder(row.Columns).Encode(row.Row), default);
        var output = new Output(plan, context);
        var dataflow = new Dataflow(plan.Root, context, output.Push);
        foreach (var source in dataflow.Sources)
        {
            for (var i = 0; i < 4; i++)
                Push(source, random);
            context.Watermarks[source.Relation.Name] = long.MaxValue / 2;
        }
        dataflow.Flush();
        Assert.All(output.Drain(), change => new RowEncoder(plan.Columns).Encode(change.After!));
        return UndeclaredState.ShapeOf(plan).Length > 0;
    }

    private static void Push(Source source, Random random)
    {
        var tokens = Split(source.Relation.IsDebezium ? $$"""{"after":{{Row}},"source":{"ts_ms":1},"op":"u"}""" : Row);
        var value =
            Mutate(random, tokens, [.. tokens, "-9223372036854775808", "1e400", "\"9999-12-31 23:59:59\"", "true"], "");
        var (row, kind) = (new Datum[Source.WidthOf(source.Relation)], ChangeKind.None);
        try
        {
            kind = new RowDecoder(source.Relation, source.Needs).Decode(
                0, new Protocol.Records.Record { HasValue = true, Value = System.Text.Encoding.UTF8.GetBytes(value) },
                    row);
        }
        catch (SqlException e)
        {
            Assert.NotEmpty(e.Message);
        }
        if (kind == ChangeKind.Put)
            source.Apply(kind, row);
    }

    [GeneratedRegex("""E?'[^']*'|"[^"]*"|[\w$]+(\.\d+)?|::|->>?|[<>]=|\|\||/\*|\*/|\S""")]
    private static partial Regex Tokens();
}
