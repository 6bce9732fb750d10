namespace Millrace.Integration.Upgrade;

/// <summary>The statements behind views-0.2.0.tar.gz. They change only together with a new recording.</summary>
internal static class ReleasedViews
{
    /// <summary>Listens only while the archive is recorded. Later runs may not reach it.</summary>
    public const string Model = "http://127.0.35.1:18435/";

    public const string Relations = """
        CREATE STREAM s (k text, n int, x float8, at timestamp, WATERMARK FOR at AS at) WITH (idle_timeout = 0);
        CREATE STREAM p (k text, cents numeric(8, 2), at timestamp, WATERMARK FOR at AS at) WITH (idle_timeout = 0);
        CREATE TABLE rates (k text PRIMARY KEY, rate int, at timestamp, WATERMARK FOR at AS at) WITH (idle_timeout = 0);
        CREATE TABLE t (id int PRIMARY KEY, k text, n int, x float8, tags text[], doc jsonb);
        CREATE TABLE u (k text PRIMARY KEY, name text, at timestamptz);
        CREATE TABLE d (id int PRIMARY KEY, n int, note text) WITH (format = 'debezium-json', transaction_topic = '');
        CREATE STREAM d_events (line text) WITH (topic = 'd', format = 'raw');
        CREATE STREAM expired (n int, page text);
        CREATE STREAM copied (k text, total bigint);
        INSERT INTO rates VALUES ('a', 1, '2024-01-01 00:00:00'), ('a', 2, '2024-01-01 00:00:11');
        INSERT INTO u VALUES ('a', 'ann', '2024-06-01 12:00Z'), ('c', 'cy', '2024-01-01 12:00Z');
        INSERT INTO t VALUES (1, 'a', 5, 0.1, '{x,y}', '{"a": null}'), (2, 'a', 3, 2.5, '{x}', '{}'),
            (3, 'b', 3, 1e20, '{}', '{"a": 1}'), (4, 'b', 9, NULL, NULL, '{"a": 1}');
        INSERT INTO s VALUES ('a', 1, 0.5, '2024-01-01 00:00:01'), ('b', 7, 1.5, '2024-01-01 00:00:02'),
            ('a', 4, 2.5, '2024-01-01 00:00:10'), ('a', 2, 4, '2024-01-01 00:00:12'),
            ('b', 2, 8, '2024-01-01 00:00:13');
        INSERT INTO p VALUES ('a', 1.5, '2024-01-01 00:00:03'), ('c', 2, '2024-01-01 00:00:12');
        INSERT INTO expired VALUES (1, 'search'), (2, 'cart');
        INSERT INTO d_events VALUES ('{"op":"c","after":{"id":1,"n":1,"note":"long"}}'),
            ('{"op":"c","after":{"id":2,"n":2,"note":"longer"}}'), ('{"op":"c","after":{"id":3,"n":3,"note":"last"}}')
        """;

    public const string Insert = """
        INSERT INTO copied SELECT k, sum(n) FROM TUMBLE(s, at, '10 s') GROUP BY k, window_end EMIT ON WINDOW CLOSE
        """;

    /// <summary>Retracts, joins with and closes what the recorded state holds.</summary>
    public const string Changes = """
        INSERT INTO rates VALUES ('a', 3, '2024-01-01 00:00:15'), ('b', 4, '2024-01-01 00:02:00');
        FLUSH;
        INSERT INTO t VALUES (1, 'b', 1, 0.25, '{z}', '{"a": null}'), (4, 'c', 2, 7, '{x}', '{}');
        INSERT INTO p VALUES ('a', 3, '2024-01-01 00:00:14'), ('z', 9, '2024-01-01 00:02:00');
        INSERT INTO s VALUES ('a', 2, 16, '2024-01-01 00:00:14'), ('c', 3, 1, '2024-01-01 00:00:16'),
            ('z', 0, 0, '2024-01-01 00:02:00');
        INSERT INTO expired VALUES (3, 'pay');
        INSERT INTO d_events VALUES ('{"op":"u","after":{"id":1,"n":5,"note":"__debezium_unavailable_value"}}'),
            ('{"op":"d","before":{"id":2}}');
        FLUSH;
        INSERT INTO u VALUES ('a', 'anne', '2024-06-01 13:00Z'), ('b', 'bob', NULL);
        FLUSH
        """;

    /// <summary>A view for every operator, and for each way in which one stores its rows.</summary>
    public static IReadOnlyDictionary<string, string> Continued { get; } = new Dictionary<string, string>
    {
        ["stateless"] = "SELECT k, n * 2 AS twice FROM s WHERE n > 1",
        ["table_rows"] = "SELECT id, n, tags FROM t",
        ["change_events"] = "SELECT * FROM d",
        ["copies"] = "SELECT tag FROM t, UNNEST(tags) AS tag",
        ["constants"] = "SELECT n FROM t UNION ALL VALUES (3), (100)",
        ["groups"] = "SELECT k, count(*), sum(n), avg(x), min(n), max(n), count(DISTINCT n) AS kinds, array_agg(n), "
            + "string_agg(id::text, '-' ORDER BY n DESC, id) FROM t GROUP BY k",
        ["stream_groups"] = "SELECT k, sum(x), max(n), count(DISTINCT n), sum(DISTINCT n) AS once, stddev(x) "
            + "FROM s GROUP BY k",
        ["expired_groups"] = "SELECT count(*), sum(n) FROM expired",
        ["view_of_view"] = "SELECT sum(n) FROM table_rows",
        ["tumbling"] = "SELECT k, window_end, sum(n) FROM TUMBLE(s, at, '10 s') GROUP BY 1, 2 EMIT ON WINDOW CLOSE",
        ["hopping"] = "SELECT window_start, count(*) FROM HOP(s, at, '5 s', '10 s') GROUP BY 1",
        ["sessions"] = "SELECT k, window_start, window_end, sum(n) FROM SESSION(s PARTITION BY k, at, '3 s') "
            + "GROUP BY 1, 2, 3",
        ["absent"] = "SELECT k, window_start FROM ABSENT(s PARTITION BY k, at, '5 s')",
        ["inner_join"] = "SELECT id, name FROM t JOIN u USING (k)",
        ["full_join"] = "SELECT id, name FROM t FULL JOIN u ON t.k = u.k AND n > 1",
        ["semi_join"] = "SELECT id FROM t WHERE k IN (SELECT k FROM u WHERE name <> 'ann')",
        ["anti_join"] = "SELECT k FROM u WHERE NOT EXISTS (SELECT 1 FROM t WHERE t.k = u.k)",
        ["interval_join"] = "SELECT s.k, n, cents FROM s LEFT JOIN p "
            + "ON s.k = p.k AND p.at BETWEEN s.at AND s.at + INTERVAL '5 s'",
        ["as_of_join"] = "SELECT s.k, n, rate FROM s LEFT JOIN rates FOR SYSTEM_TIME AS OF s.at ON s.k = rates.k",
        ["lookup_join"] = "SELECT n, name FROM s JOIN u FOR SYSTEM_TIME AS OF now() ON s.k = u.k",
        ["top"] = "SELECT id, n FROM t ORDER BY n DESC, id LIMIT 2",
        ["stream_top"] = "SELECT k, x, r FROM (SELECT *, row_number() OVER (PARTITION BY k ORDER BY x DESC) AS r "
            + "FROM s) s WHERE r <= 2",
        ["over_table"] = "SELECT id, rank() OVER (ORDER BY n), sum(n) OVER (PARTITION BY k) FROM t",
        ["over_time"] = "SELECT k, n, lag(n) OVER (PARTITION BY k ORDER BY at), "
            + "max(n) OVER (PARTITION BY k ORDER BY at ROWS 1 PRECEDING) FROM s",
        ["predictions"] = $"SELECT id, predict('{Model}', id) AS score FROM d",
    };

    /// <summary>The views whose results in the release differ from PostgreSQL's, and are not compared.</summary>
    public static IReadOnlyDictionary<string, string> Corrected { get; } = new Dictionary<string, string>
    {
        ["ordered_table"] = "SELECT id, string_agg(n::text, '>') OVER (ORDER BY id DESC) FROM t",
        ["ordered_stream"] = "SELECT array_agg(n) OVER (ORDER BY at) FROM s WHERE k = 'a'",
        ["ordered_expired"] = "SELECT string_agg(page, '>') OVER (ORDER BY n) FROM expired",
        ["zones"] = "SELECT at AT TIME ZONE 'CET' AS local, count(*) FROM u GROUP BY 1",
        ["json_groups"] = "SELECT doc -> 'a' AS a, count(*) FROM t GROUP BY 1",
    };
}
