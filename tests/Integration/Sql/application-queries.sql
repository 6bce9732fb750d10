-- One statement a line, over the tables a, b and c (id int PRIMARY KEY, x int, y int, n numeric, s text).

-- The clock
SELECT id FROM a WHERE x IS NULL OR to_timestamp(id) > now()
SELECT id, CASE WHEN to_timestamp(id) < now() THEN 'late' ELSE 'open' END, to_timestamp(id) = now() AS due FROM a
SELECT count(*) FILTER (WHERE to_timestamp(id) > now() - INTERVAL '2 s'), sum(x) FILTER (WHERE to_timestamp(y) <> now()) FROM a
SELECT a.id, count(b.id) FROM a LEFT JOIN b ON b.x = a.x AND to_timestamp(b.id) > now() GROUP BY 1
SELECT a.id, b.y FROM a FULL JOIN b ON b.x = a.x AND to_timestamp(a.y + b.id) > now() AND to_timestamp(a.id) <= now()
SELECT id, now() - to_timestamp(x) AS age, extract(second FROM age(now(), to_timestamp(id))) FROM a
SELECT id, now() - to_timestamp(x) > y * INTERVAL '1 s' AS old, to_timestamp(id) - now() <= '1 s' AS soon FROM a
SELECT id, n >= extract(epoch FROM now()) % 3 AS big, x < nullif(extract(epoch FROM now()), 3) AS small FROM a
SELECT to_timestamp(id) > now() AS future, count(*) FROM a GROUP BY to_timestamp(id) > now()
SELECT x FROM a GROUP BY x HAVING NOT max(to_timestamp(id)) < now() OR count(*) > 2
SELECT id, lag(to_timestamp(id)) OVER (ORDER BY id) < now() AS past, rank() OVER (ORDER BY to_timestamp(id) > now()) FROM a
SELECT id, CASE WHEN x <> 0 THEN to_timestamp(6 / x) > now() END FROM a
SELECT id, (SELECT count(*) FROM b WHERE b.x = a.x AND (b.y = 1 OR to_timestamp(b.id) > now())) FROM a
SELECT id FROM a WHERE EXISTS (SELECT 1 FROM b WHERE b.y = 0 AND b.x = a.x OR to_timestamp(b.x + a.id) = now())
SELECT id FROM a WHERE x + extract(epoch FROM now())::int NOT IN (SELECT id FROM b)
SELECT t, count(a.id) FROM generate_series(now() - INTERVAL '2 s', now(), '1 s') t LEFT JOIN a ON to_timestamp(id) = t GROUP BY t
SELECT id FROM (SELECT id, now() FROM a ORDER BY abs(id - extract(epoch FROM now())), id LIMIT 2) q

-- Recursion
WITH RECURSIVE t AS (SELECT id, 0 AS depth FROM a WHERE id < 2 UNION ALL SELECT a.id, depth + 1 FROM a JOIN t ON a.x = t.id AND a.id > t.id) SELECT * FROM t
WITH RECURSIVE t (i) AS (SELECT x FROM b WHERE y = 1 UNION SELECT x + y FROM a, t WHERE id = i) SELECT * FROM t
WITH RECURSIVE t (f, i) AS (SELECT x, y FROM a UNION SELECT f, y FROM t JOIN b ON x = i) SELECT f, count(*), sum(i) FROM t GROUP BY f
WITH RECURSIVE t AS (SELECT x, ARRAY[id] AS path FROM a UNION ALL SELECT a.x, path || a.id FROM t JOIN a ON a.id = t.x WHERE a.id <> ALL (path)) SELECT * FROM t
WITH RECURSIVE t (i, d) AS (SELECT x, 0 FROM a UNION ALL SELECT DISTINCT b.y, d + 1 FROM t LEFT JOIN b ON b.x = i WHERE d < 3) SELECT * FROM t
WITH RECURSIVE t (i, r) AS (SELECT id, 0::bigint FROM a UNION ALL SELECT i - 2, rank() OVER (ORDER BY i) FROM t WHERE i > 0) SELECT * FROM t
WITH RECURSIVE t (i) AS (SELECT min(id) FROM a UNION ALL SELECT (SELECT min(id) FROM a WHERE id > i) FROM t WHERE i IS NOT NULL) SELECT * FROM t
WITH RECURSIVE t (i) AS (SELECT 1 UNION (WITH w AS (TABLE t) SELECT a.id FROM a JOIN w ON x = i UNION ALL SELECT y FROM b JOIN w ON id = i)) SELECT * FROM t
WITH RECURSIVE t (i) AS (SELECT x FROM a UNION SELECT (SELECT max(id) FROM b WHERE id < i) FROM (SELECT DISTINCT ON (i / 2) i FROM t ORDER BY i / 2, i) q) SELECT * FROM t
WITH RECURSIVE t (i) AS (SELECT id FROM a WHERE x = 1 UNION SELECT y FROM t JOIN b ON id = i AND (x = 1 OR to_timestamp(id) > now())) SELECT * FROM t
SELECT id, (WITH RECURSIVE up AS (SELECT a.x, a.s UNION SELECT b.x, b.s FROM b JOIN up ON b.id = up.x AND b.id <> a.id) SELECT string_agg(s, '/') FROM up) FROM a
WITH RECURSIVE t (i) AS (SELECT x FROM a UNION SELECT j FROM t, LATERAL (WITH RECURSIVE u (j) AS (SELECT i + 3 UNION SELECT y FROM b JOIN u ON id = j) TABLE u) q WHERE j < 8) SELECT * FROM t

-- Ordered sets
SELECT percentile_cont(0.5) WITHIN GROUP (ORDER BY id * n), percentile_disc(0.5) WITHIN GROUP (ORDER BY s DESC), mode() WITHIN GROUP (ORDER BY x) FROM a
SELECT x, percentile_cont(ARRAY[0, 0.25, NULL, 1]) WITHIN GROUP (ORDER BY id DESC), percentile_disc(ARRAY[0.9, 0]) WITHIN GROUP (ORDER BY y) FILTER (WHERE id > 1) FROM a GROUP BY x
SELECT percentile_cont(0.3) WITHIN GROUP (ORDER BY a.id * b.x * INTERVAL '7 h'), trim_scale(mode() WITHIN GROUP (ORDER BY a.n DESC)) FROM a, b
SELECT x, percentile_cont(x / 4.0) WITHIN GROUP (ORDER BY id) FROM a GROUP BY x
SELECT id, (SELECT percentile_disc(0.5) WITHIN GROUP (ORDER BY b.id) FROM b WHERE b.x <= a.x) FROM a
SELECT rank(1, 's1') WITHIN GROUP (ORDER BY x DESC, s), dense_rank(2) WITHIN GROUP (ORDER BY n), percent_rank(2) WITHIN GROUP (ORDER BY y NULLS FIRST), cume_dist(1.5) WITHIN GROUP (ORDER BY n) FROM a

-- Whole rows
SELECT id, (SELECT jsonb_agg(b ORDER BY b.id) FROM b WHERE b.x = a.x), to_jsonb(a), row_to_json(a.*)::jsonb FROM a
SELECT id, (SELECT coalesce(json_agg(agg), '[]') FROM (SELECT b.id, to_timestamp(b.y) AS at FROM b WHERE b.x = a.x ORDER BY b.s DESC, b.id) AS agg)::jsonb FROM a
SELECT id, (SELECT to_json(obj) FROM (SELECT s, to_jsonb(a) AS up FROM b WHERE b.id = a.x) AS obj)::jsonb FROM a
SELECT a.id, count(b.*), jsonb_agg(b.* ORDER BY b.id), to_jsonb(a) FROM a LEFT JOIN b ON b.x = a.x GROUP BY a.id
SELECT to_jsonb(l) AS l, to_jsonb(r) AS r FROM (SELECT x FROM a) l FULL JOIN (SELECT y FROM b) r ON x = y
SELECT a.id, b IS NULL AS absent, b IS NOT NULL AS whole, NOT b IS NULL AS present, b::text, ROW(a.*, 'x "y')::text AS r FROM a LEFT JOIN b ON b.id = a.x
SELECT (q.r).* FROM (SELECT a.*::a AS r FROM a) q
SELECT a.id, to_jsonb(e) FROM a LEFT JOIN jsonb_each(jsonb_strip_nulls(jsonb_build_object('x', x))) e ON true

-- Functions
CREATE FUNCTION scaled(v integer, factor integer DEFAULT 2, plus integer DEFAULT 0) RETURNS bigint LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $function$ SELECT v * scaled.factor + $3; $function$
CREATE FUNCTION kind(integer) RETURNS text LANGUAGE sql RETURN 'integer'
CREATE FUNCTION kind(double precision) RETURNS text LANGUAGE sql STRICT RETURN 'double ' || kind(1)
CREATE FUNCTION kind(text) RETURNS text AS 'SELECT ''text''' LANGUAGE sql
CREATE FUNCTION round(v double precision, digits integer) RETURNS numeric LANGUAGE sql RETURN round(v::numeric, digits)
CREATE FUNCTION uses(x integer) RETURNS integer LANGUAGE sql STABLE BEGIN ATOMIC SELECT count(*) FROM b WHERE x = uses.x; END
CREATE FUNCTION latest(k integer, OUT id integer, OUT label text) LANGUAGE sql AS $$ SELECT id, s FROM b WHERE x <= k ORDER BY id DESC $$
CREATE FUNCTION matches(k integer) RETURNS SETOF b LANGUAGE sql STRICT AS $$ SELECT * FROM b WHERE x IS NOT DISTINCT FROM k $$
CREATE FUNCTION top(k integer, most integer) RETURNS TABLE(id bigint, label text) LANGUAGE sql AS $$ SELECT id, s FROM b WHERE y >= k ORDER BY s, id DESC LIMIT most $$
CREATE FUNCTION reached(root integer) RETURNS SETOF integer LANGUAGE sql AS $$ WITH RECURSIVE t (i) AS (SELECT root UNION SELECT y FROM b JOIN t ON x = i) SELECT i FROM t $$
CREATE FUNCTION title(r a) RETURNS text LANGUAGE sql AS $$ SELECT r.s || count(*) FROM b WHERE b.x = r.x OR b.y = ($1).y $$
CREATE FUNCTION either(anyelement, anyelement) RETURNS anyelement LANGUAGE sql AS 'SELECT coalesce($1, $2)'
CREATE FUNCTION total(VARIADIC parts integer[]) RETURNS bigint LANGUAGE sql AS 'SELECT sum(p) FROM unnest(parts) p'
CREATE FUNCTION since(t timestamp with time zone) RETURNS SETOF integer LANGUAGE sql AS 'SELECT id FROM b WHERE to_timestamp(id) >= t'
CREATE FUNCTION shared(k integer) RETURNS bigint LANGUAGE sql AS 'WITH w AS (SELECT y FROM b WHERE x = k) SELECT count(*) FROM c WHERE y IN (SELECT y FROM w) AND x <= (SELECT max(y) FROM w)'
SELECT scaled(x), scaled(y, plus => id) AS named, public.scaled(factor := 3, v := 1) AS constant FROM a
SELECT kind(x), kind(n) AS n, kind('a') AS untyped, round(id::float8 / 3, 1), either(x, '9'), total(x, y), total(VARIADIC ARRAY[id]) AS t FROM a
SELECT uses(x), count(*), uses(max(y)) AS m, uses(rank() OVER (ORDER BY uses(x))::int) AS r FROM a GROUP BY uses(x)
SELECT a.id, c.y FROM a JOIN c ON uses(a.x + c.x) = 1 WHERE EXISTS (SELECT 1 FROM b WHERE b.id = uses(a.y))
SELECT a.x, l.*, (latest(y)).label AS other, title(a), shared(x) FROM a, latest(x) l
SELECT a.id AS own, m.* FROM a LEFT JOIN matches(a.x) m ON true
SELECT a.x, t.* FROM a, top(a.x, 2) WITH ORDINALITY t
SELECT array_agg(id) FROM top(1, 3)
SELECT id, reached(x) FROM a
SELECT id, r FROM a, reached(uses(x)) r WHERE r IN (SELECT * FROM reached(a.y))
SELECT * FROM since(now())

-- Ties, and other ways to write joins and limits
SELECT x, (SELECT count(*) FROM b WHERE b.id < q.id OR true) FROM (SELECT DISTINCT ON (x) x, y, id FROM a ORDER BY x) q
SELECT x FROM a ORDER BY x FETCH FIRST 2 ROWS WITH TIES
WITH w AS NOT MATERIALIZED (SELECT id FROM a ORDER BY id OFFSET 2) SELECT * FROM w NATURAL LEFT JOIN b
SELECT a.id, c.y FROM a LEFT JOIN b JOIN c ON c.id = b.x ON b.id = a.x
SELECT j.* FROM ((SELECT x FROM a) l JOIN b USING (x)) j WHERE x IN ((SELECT y FROM c) UNION (SELECT 0))
SELECT (SELECT max(y) FROM b WHERE b.id = a.x) AS m, y IN (SELECT x FROM c) AS k, count(*) FROM a GROUP BY (SELECT max(y) FROM b WHERE b.id = a.x), y IN (SELECT x FROM c)
SELECT id, (x, y) IN (SELECT x, max(y) FROM b GROUP BY x) AS k, s LIKE ALL (SELECT s FROM c WHERE id < 2) AS l FROM a WHERE (id, x) NOT IN (SELECT id, y FROM c)
SELECT x, ARRAY(SELECT DISTINCT u FROM unnest(array_agg(a.y)) u ORDER BY 1), (SELECT count(*) FROM b WHERE b.id < max(a.id) AND b.x <> a.x) FROM a GROUP BY x
SELECT s, bit_and(x), bit_or(x), bit_xor(id), sum(y ORDER BY id), jsonb_agg(id ORDER BY jsonb_build_array(x * 5, id) DESC) FROM a GROUP BY s
SELECT s, regr_count(y, x), ARRAY[corr(y, x), covar_pop(y, x), covar_samp(y, x), regr_avgx(y, x), regr_avgy(y, x), regr_intercept(y, x), regr_r2(y, x), regr_slope(y, x), regr_sxx(y, x), regr_sxy(y, x), regr_syy(y, x)]::numeric(12, 8)[] AS r FROM a GROUP BY s
