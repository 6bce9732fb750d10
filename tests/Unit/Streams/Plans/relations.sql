-- The relations of the recorded plans.
CREATE TABLE a (id int PRIMARY KEY, x int, y int, name text, price numeric(8, 2), ratio numeric, tags text[]);
CREATE TABLE b (id int PRIMARY KEY, x int, y bigint, note text);
CREATE TABLE c (a int, b int, n int, PRIMARY KEY (a, b));
CREATE TABLE rates (x int PRIMARY KEY, rate float8, t timestamp, WATERMARK FOR t AS t);
CREATE STREAM e (id int, x int, y int, doc jsonb, t timestamp, WATERMARK FOR t AS t - INTERVAL '10' SECOND);
CREATE STREAM f (id int, x int, y int, t timestamp, WATERMARK FOR t AS t - INTERVAL '5' SECOND);
CREATE VIEW positive (id, x) AS SELECT id, x FROM a WHERE x > 0;
CREATE MATERIALIZED VIEW totals AS SELECT x, sum(y) AS total FROM a GROUP BY x;
CREATE MATERIALIZED VIEW minutes AS
SELECT window_end AS t, count(*) AS n FROM TUMBLE(e, t, '1 min') GROUP BY 1 EMIT ON WINDOW CLOSE;
