using System.Text.RegularExpressions;

namespace Millrace.Integration.Sql;

/// <summary>
/// Writes random queries whose columns are the integers x and y. A part in [[ours||DuckDB's]] differs between the two
/// dialects; in DuckDB's, {e} is the watermark of e, {ef} the lower one of e and f, and {now} the clock's time.
/// </summary>
internal sealed class RandomQueries(Random random, bool hasStreams = true)
{
    public const string Definitions = """
        CREATE TABLE a (id int PRIMARY KEY, x int, y int);
        CREATE TABLE b (id int PRIMARY KEY, x int, y int);
        CREATE STREAM e (id int, x int, y int, t timestamp, WATERMARK FOR t AS t - INTERVAL '10' SECOND)
            WITH (idle_timeout = 0);
        CREATE STREAM f (id int, x int, y int, t timestamp, WATERMARK FOR t AS t - INTERVAL '10' SECOND)
            WITH (idle_timeout = 0)
        """;

    private const string Start = "extract(epoch FROM window_start)::int";

    private const string Series = "[[generate_series(1, y % 4)||unnest(generate_series(1, y % 4))::int]]";

    /// <summary>Enough rows, by the key k, that a change is beyond the bounded frames of most.</summary>
    private const string Scattered =
        "(SELECT id * 3 + x AS k, x, y FROM a UNION ALL SELECT id * 7 % 23, x, y FROM e) s";

    /// <summary>A query, and whether it must be created with EMIT ON WINDOW CLOSE.</summary>
    public (string Sql, bool OnClose) Next() => random.Next(8) == 0 ? (Closed(), true)
        : (Query(random.Next(1, 4)), false);

    /// <summary>A query without the clock that PostgreSQL runs too, if e is a table.</summary>
    public static string OverTables(Random random)
    {
        var query = new RandomQueries(random, hasStreams: false).Query(random.Next(1, 4));

        // PostgreSQL 15 has no DISTINCT in windows, and an internal error for last_value in some frames.
        return Regex.IsMatch(query, @"now\(\)|DISTINCT y\) OVER|last_value") ? OverTables(random)
            : Regex.Replace(query, @"\[\[(.*?)\|\|.*?\]\]", "$1");
    }

    /// <summary>A query with just one operator: a frame, or a pattern or frame by event time.</summary>
    public string NextSimple() => random.Next(5) switch
    {
        0 => $"SELECT x, {Aggregate($" OVER ({AnyFrame("y", "")})")} AS y FROM a",
        1 => $"SELECT x, {Aggregate($" OVER ({AnyFrame("t", "SECOND")})")} AS y FROM e [[||WHERE t < {{e}}]]",
        2 => $"SELECT x, {Aggregate($" OVER ({AnyFrame("k", "")})")} AS y FROM {Scattered}",
        3 => $"SELECT x, {Pick("lag(y)", "lead(y, 2)", "sum(y)")} OVER (ORDER BY k NULLS LAST, y NULLS LAST, "
            + $"x NULLS LAST ROWS 2 PRECEDING)::int AS y FROM {Scattered}",
        _ => Match(),
    };

    /// <summary>A final result of overlapping windows, most of which can share slices.</summary>
    public string NextHop()
    {
        var slide = random.Next(1, 4);
        var size = slide * random.Next(2, 5);
        var hop = $"[[HOP(e, t, '{slide} s', '{size} s')||(SELECT e.*, time_bucket(INTERVAL {slide} SECOND, t) - "
            + $"to_seconds({slide} * i) AS window_start, window_start + INTERVAL {size} SECOND AS window_end "
            + $"FROM e, range({size / slide}) r(i))]]";
        return $"SELECT {Start} + 100 * {Aggregate()} AS x, {Aggregate()} AS y FROM {hop} w "
            + $"WHERE ({Pick("true", Condition())}) [[||AND window_end <= {{e}}]] GROUP BY "
            + Pick("window_start, window_end", "w.x, window_end, window_start", "window_start, w.y % 2, w.x");
    }

    private string Pick(params string[] choices) => choices[random.Next(choices.Length)];

    private string Value() => Pick("x", "y", "x + y", "y % 3", "coalesce(x, y)", "CASE WHEN x > y THEN x END",
        "nullif(y, 2)", "abs(x - y)", "greatest(x, y)", "length(x::text || 'a')::int", "(x * 1.5 * 2)::int");

    private string Condition() => Pick("x > 1", "y IS NULL OR x <> y", "x IN (1, 2, NULL)", "NOT (x BETWEEN 1 AND y)",
        "x IS DISTINCT FROM y", "x NOT IN (0, 3)", "y::text LIKE '%1'", "(x < 3) IS NOT FALSE");

    private string Aggregate(string over = "") => Pick("count(*)", "count(y)", "sum(y)", "min(y)", "max(y)",
        "count(DISTINCT y)", "sum(DISTINCT y)", "sum(y::double precision)", "count(*) FILTER (WHERE y > 2)",
        "max(y::text)", "sum(y * 1.0)") + over + "::int";

    private string Join() => Pick("JOIN", "LEFT JOIN", "RIGHT JOIN", "FULL JOIN");

    private string Query(int depth)
    {
        if (depth == 0)
            return hasStreams && random.Next(3) == 0 ? Timed()
                : $"SELECT {Pick("id", "x")} AS x, y FROM {Pick("a", "a", "b", "e")}";
        var (l, r) = ($"({Query(depth - 1)}) l", $"({Query(random.Next(depth))}) r");
        return random.Next(32) switch
        {
            0 => $"SELECT {Value()} AS x, {Value()} AS y FROM {l} WHERE {Condition()}",
            1 or 2 => $"SELECT x, {Aggregate()} AS y FROM {l} GROUP BY x {Pick("", "HAVING count(*) > 1")}",
            3 => $"SELECT {Aggregate()} AS x, {Aggregate()} AS y FROM {l}",
            4 or 5 => $"SELECT {Pick("l.x", "r.x")} AS x, {Pick("r.y", "l.y + r.y")} AS y FROM {l} {Join()} {r} "
                + $"ON l.x = r.{Pick("x", "y")} {Pick("", "AND l.y <= r.y", "AND r.y > 1", "AND l.y > 1")}",
            6 => $"SELECT x, r.y FROM {l} {Join()} {r} USING (x) WHERE {Pick("true", "l.y > 1", "r.y IS NULL")}",
            7 => $"SELECT x, y FROM {l} " + Pick($"WHERE x IN (SELECT y FROM {r})",
                $"WHERE x NOT IN (SELECT y FROM {r})",
                Pick("[[WHERE EXISTS (SELECT 1 FROM||SEMI JOIN]]", "[[WHERE NOT EXISTS (SELECT 1 FROM||ANTI JOIN]]")
                    + $" {r} [[WHERE||ON]] r.x = l.x AND r.y <> l.y [[)||]]",
                $"WHERE y >= (SELECT {Aggregate()} FROM {r})"),
            8 => $"SELECT x, y FROM {l} UNION {Pick("", "ALL")} SELECT x, y FROM {r}",
            9 => $"SELECT DISTINCT x, y % 2 AS y FROM {l}",
            10 => $"SELECT x, {Pick("y", "y + 10 * n::int")} AS y FROM (SELECT *, row_number() OVER (PARTITION BY x "
                + $"ORDER BY y {Pick("NULLS LAST", "DESC NULLS FIRST")}) AS n FROM {l}) o WHERE n "
                + $"{Pick("= 1", "<= 2", "= 2")}",
            11 => $"SELECT x, y FROM {l} ORDER BY y DESC NULLS LAST, x NULLS FIRST LIMIT 3 OFFSET {random.Next(2)}",
            12 => $"SELECT x, {Pick("rank()", "dense_rank()", "lag(y)", "lead(y, 2, 9)")} "
                + $"OVER (PARTITION BY x ORDER BY y NULLS LAST)::int AS y FROM {l}",
            13 => $"SELECT x, {Aggregate($" OVER (PARTITION BY x {Frame("y NULLS LAST", "2")})")} AS y FROM {l}",
            14 or 15 => $"SELECT x, {Aggregate($" OVER (PARTITION BY x % 2 {AnyFrame("y", "")})")} AS y FROM {l}",
            16 => $"SELECT x, {Pick("unnest(ARRAY[y, x])", Series, $"unnest(ARRAY[x, y]) + {Series}")} AS y FROM {l}",
            17 => $"SELECT x, y FROM {l} WHERE abs(y) % 7 * 5 {Pick("<", "<=", ">", ">=")} "
                + "extract(epoch FROM [[now()||{now}]])",
            18 => $"SELECT x, y FROM {l} {Pick("INTERSECT", "EXCEPT")} {Pick("", "ALL")} SELECT x, y FROM {r}",
            19 => $"SELECT x, {Aggregate()} + grouping(x, z)::int AS y FROM (SELECT *, y % 2 AS z FROM {l}) g GROUP BY "
                + Pick("ROLLUP (x, z)", "CUBE (x, z)", "GROUPING SETS ((x), (z), ())"),

            // DuckDB cannot correlate a subquery over every join.
            20 => $"SELECT x, (SELECT {Aggregate()} FROM b r WHERE r.x {Pick("=", "<")} l.y) AS y FROM a l",
            21 => $"SELECT l.x, n.y FROM a l {Pick("", "LEFT")} JOIN LATERAL (SELECT r.y FROM b r WHERE r.x "
                + $"{Pick("=", ">=")} l.x ORDER BY r.y NULLS LAST LIMIT 2) n ON true",
            22 => $"SELECT l.y AS x, r.y FROM {l}, {r}, b WHERE l.x = b.id AND b.x = r.x",
            23 => $"SELECT a.x, count(l.y)::int AS y FROM a LEFT JOIN {l} ON l.x = a.y GROUP BY a.id [[||, a.x]]",
            24 => $"SELECT x, {Pick("first_value(y)", "last_value(y)", "nth_value(y, 2)")} "
                + $"OVER ({AnyFrame("y", "")}) AS y FROM {l}",
            25 => $"SELECT {Aggregate()} AS x, x AS y FROM {l} GROUP BY l.x",
            _ => OfApplications(l, r),
        };
    }

    /// <summary>Recursion, the clock outside a plain filter, ordered sets and whole rows.</summary>
    private string OfApplications(string l, string r) => Pick(
        $"SELECT * FROM (WITH RECURSIVE w (x, y) AS (SELECT x, y FROM {l} UNION SELECT w.x, (w.y + b.y) % 7 "
            + $"FROM w {Pick("JOIN", "LEFT JOIN")} b ON b.x = w.y) SELECT * FROM w) q",
        $"SELECT * FROM (WITH RECURSIVE w (x, y) AS (SELECT x, 0 FROM {l} UNION ALL SELECT a.y, w.y + 1 "
            + "FROM a JOIN w ON a.id = w.x WHERE w.y < 3) SELECT * FROM w) q",
        $"SELECT x, CASE WHEN {OnClock("y")} THEN y END AS y FROM {l} WHERE x > 2 OR {OnClock("x")}",
        $"SELECT l.x, r.y FROM {l} {Join()} {r} ON l.x = r.x AND {OnClock(Pick("l.y", "r.y"))}",
        $"SELECT x, (4 * {Pick("percentile_cont", "percentile_disc")}({Pick("0", "0.25", "0.5", "1")}) "
            + $"WITHIN GROUP (ORDER BY y))::int AS y FROM {l} GROUP BY x",
        $"SELECT l.x, count([[r.*||r.x]])::int AS y FROM {l} LEFT JOIN {r} ON r.x = l.y GROUP BY l.x");

    private string OnClock(string value) => $"abs({value}) % 7 * 5 {Pick("<", "<=", "=", "<>", ">", ">=")} "
        + $"extract(epoch FROM [[now()||{{now}}]]) {Pick("", "% 15")}";

    private string Frame(string order, string distance) => Pick($"ORDER BY {order}",
        $"ORDER BY {order} RANGE BETWEEN {distance} PRECEDING AND CURRENT ROW",
        $"ORDER BY {order}, y NULLS LAST ROWS BETWEEN 2 PRECEDING AND CURRENT ROW");

    /// <summary>Any frame. The order of ties does not matter, since only rows with equal x and y tie in ROWS.</summary>
    private string AnyFrame(string key, string unitOfKey)
    {
        var unit = Pick("ROWS", "RANGE", "GROUPS");
        string[] edges = ["UNBOUNDED PRECEDING", "2 PRECEDING", "1 PRECEDING", "CURRENT ROW", "1 FOLLOWING",
            "2 FOLLOWING", "UNBOUNDED FOLLOWING"];

        // A frame of a stream that does not look ahead waits for the watermark.
        var ends = unitOfKey == "" ? edges.Length : 4;
        var start = random.Next(Math.Min(ends, edges.Length - 1));
        var frame = $"{edges[start]} AND {edges[random.Next(Math.Max(1, start), ends)]}";
        if (unit == "RANGE" && unitOfKey != "")
            frame = frame.Replace("2", $"INTERVAL '9' {unitOfKey}").Replace("1", $"INTERVAL '3' {unitOfKey}");
        var ties = unit == "ROWS" ? ", y NULLS LAST, x NULLS LAST" : "";
        return $"ORDER BY {key} {(unitOfKey == "" ? Pick("NULLS FIRST", "DESC NULLS LAST") : "")}{ties} {unit} BETWEEN "
            + $"{frame} EXCLUDE {Pick("NO OTHERS", "CURRENT ROW", "GROUP", "TIES")}";
    }

    /// <summary>The patterns that DuckDB can compute from the rows before the watermark.</summary>
    private string Match()
    {
        const string Rows = "(FROM e WHERE t < {e})";
        const string Order = "PARTITION BY x % 2 ORDER BY t, id";
        const string Ours = $"SELECT v AS x, w::int AS y FROM e MATCH_RECOGNIZE ({Order} MEASURES";
        return Pick(
            $"[[{Ours} B.id AS v, A.id AS w PATTERN (A B) DEFINE B AS y > A.y) m||SELECT id AS x, lag(id) OVER "
                + $"({Order}) AS y FROM {Rows} e QUALIFY e.y > lag(e.y) OVER ({Order})]]",
            $"[[{Ours} FIRST(A.id) AS v, sum(id) AS w AFTER MATCH SKIP PAST LAST ROW PATTERN (A+ B) DEFINE A AS y < 2) "
                + "m||SELECT first(id ORDER BY t, id) AS x, sum(id)::int AS y FROM (SELECT *, count(*) FILTER (WHERE "
                + $"(y < 2) IS NOT TRUE) OVER ({Order} ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING) AS run FROM "
                + $"{Rows}) r GROUP BY r.x % 2, run HAVING count(*) > 1 AND bool_or((r.y < 2) IS NOT TRUE)]]",
            $"[[{Ours} A.id AS v, C.id AS w PATTERN (A B*? C) WITHIN INTERVAL '12' SECOND DEFINE A AS y = 1, C AS y > "
                + $"A.y) m||SELECT s.id AS x, first(c.id ORDER BY c.t, c.id) AS y FROM {Rows} s JOIN {Rows} c ON "
                + "s.x % 2 IS NOT DISTINCT FROM c.x % 2 AND s.y = 1 AND c.y > 1 AND (c.t, c.id) > (s.t, s.id) AND "
                + "c.t < s.t + INTERVAL 12 SECOND GROUP BY s.id]]");
    }

    private string Windows() => random.Next(2) == 0
        ? "[[TUMBLE(TABLE e, DESCRIPTOR(t), INTERVAL '10' SECOND)||(SELECT *, time_bucket(INTERVAL 10 SECOND, t) AS "
            + "window_start, window_start + INTERVAL 10 SECOND AS window_end FROM e)]]"
        : "[[HOP(e, t, '5 s', '15 s')||(SELECT e.*, time_bucket(INTERVAL 5 SECOND, t) - to_seconds(5 * i) AS "
        + "window_start, "
            + "window_start + INTERVAL 15 SECOND AS window_end FROM e, range(3) r(i))]]";

    private string Timed()
    {
        const string Near = "e.x = f.x AND f.t BETWEEN e.t - INTERVAL '3' SECOND AND e.t + INTERVAL '6' SECOND";
        const string Sessions =
            "(SELECT *, min(t) OVER s AS window_start, max(t) OVER s + INTERVAL 6 SECOND AS window_end "
            + "FROM (SELECT *, sum(gap) OVER (PARTITION BY x ORDER BY t) AS n FROM (SELECT *, coalesce(t - lag(t) OVER "
            + "(PARTITION BY x ORDER BY t) > INTERVAL 6 SECOND, true)::int AS gap FROM e)) WINDOW s AS (PARTITION BY "
            + "x, n))";
        return random.Next(13) switch
        {
            0 => $"SELECT {Start} AS x, {Aggregate()} AS y FROM {Windows()} w GROUP BY window_start, window_end, w.x",
            1 => $"SELECT {Start} AS x, {Aggregate()} AS y FROM [[SESSION(TABLE e PARTITION BY x, DESCRIPTOR(t), '6 "
                + $"s') w"
                + $"||{Sessions} w WHERE window_end < {{e}}]] GROUP BY window_start, window_end, w.x",
            2 => $"SELECT x, {Start} AS y FROM [[ABSENT(e PARTITION BY x, t, '6 s')||(SELECT DISTINCT x, window_end - "
                + $"INTERVAL 6 SECOND AS window_start FROM {Sessions} WHERE window_end < {{e}})]]",
            3 => $"SELECT e.id AS x, f.y FROM e JOIN f ON {Near}",
            4 => $"SELECT e.id AS x, f.id AS y FROM e FULL JOIN f ON {Near} [[||WHERE e.id + f.id IS NOT NULL "
                + "OR coalesce(e.x, f.x) IS NULL OR e.t + INTERVAL 6 SECOND < {ef} OR f.t + INTERVAL 3 SECOND < {ef}]]",
            5 => $"SELECT id AS x, y FROM e WHERE NOT EXISTS (SELECT 1 FROM f WHERE {Near}) "
                + "[[||AND (e.x IS NULL OR e.t + INTERVAL 6 SECOND < {ef})]]",
            6 => "SELECT e.id AS x, f.y FROM e [[LEFT JOIN f FOR SYSTEM_TIME AS OF e.t ON e.x = f.x"
                + "||ASOF LEFT JOIN f ON e.x = f.x AND e.t >= f.t WHERE e.t < {ef}]]",
            7 => $"SELECT x, {Aggregate($" OVER (PARTITION BY x {Frame("t", "INTERVAL '8' SECOND")})")} AS y FROM e "
                + "[[||WHERE t < {e}]]",
            8 or 9 => $"SELECT x, {Aggregate($" OVER (PARTITION BY x % 2 {AnyFrame("t", "SECOND")})")} AS y FROM e "
                + "[[||WHERE t < {e}]]",
            10 or 11 => Match(),
            _ => $"SELECT w.x, m.y FROM (SELECT x, window_end, count(*) AS n FROM {Windows()} w GROUP BY 1, 2) w "
                + $"{Join()} (SELECT window_end, min(y) AS y FROM {Windows()} w GROUP BY 1) m "
                + "ON w.window_end = m.window_end AND w.n > m.y",
        };
    }

    private string Closed() => Pick(
        NextHop(),
        $"SELECT {Start} AS x, {Aggregate()} AS y FROM {Windows()} w [[||WHERE window_end <= {{e}}]] "
            + "GROUP BY window_start, window_end",
        $"SELECT {Start} AS x, y FROM (SELECT *, row_number() OVER (PARTITION BY window_start, window_end ORDER BY y) "
            + $"AS n "
            + $"FROM {Windows()} w) o WHERE n <= 2 [[||AND window_end <= {{e}}]]",
        "SELECT x, y FROM (SELECT *, row_number() OVER (PARTITION BY x ORDER BY t, y) AS n FROM e) o WHERE n = 1 "
            + "[[||AND t < {e}]]");
}
