-- The queries that RewrittenQueryTests compares with PostgreSQL, one a line. Each table has id, x, y, n and s.

-- group: Scalar subqueries
SELECT id FROM a WHERE y > (SELECT avg(y) FROM b WHERE b.x = a.x)
SELECT id, (SELECT count(*) FROM b WHERE b.x = a.x AND b.y > 0) AS c FROM a
SELECT id, (SELECT count(y) + coalesce(sum(y), a.y) FROM b WHERE a.x + 1 = b.x AND a.y > 0) AS c FROM a
SELECT id, (SELECT count(*) FROM b WHERE b.n = a.n) AS c FROM a
SELECT id, (SELECT count(*) FROM b WHERE b.x < a.x OR a.x IS NULL) AS c FROM a
SELECT id, (SELECT sum(b.y * a.y) FROM b WHERE b.x = a.x) AS c FROM a
SELECT id, (SELECT count(*) FROM b WHERE b.x = a.x HAVING count(*) <> 1) AS c FROM a
SELECT id, (SELECT s FROM b WHERE b.id = a.x) AS c, (SELECT x FROM b WHERE id = 1) AS d FROM a
SELECT id, (SELECT y FROM b WHERE b.x = a.x ORDER BY y DESC, id LIMIT 1) AS c FROM a
SELECT id, (SELECT id FROM b WHERE b.x >= a.x ORDER BY abs(b.y - a.y), id LIMIT 1 OFFSET 1) AS c FROM a
SELECT id, (SELECT a.n::text || a.s) AS c FROM a
SELECT id, CASE WHEN (SELECT count(*) FROM b WHERE x = a.x) = 1 THEN (SELECT y FROM b WHERE x = a.x) END AS c FROM a
SELECT x, (SELECT max(y) FROM b WHERE b.x = a.x) AS c FROM a GROUP BY x HAVING count(*) >= (SELECT count(*) FROM c WHERE c.y = a.x)
SELECT x, sum((SELECT count(*) FROM b WHERE b.y = a.y)) AS c FROM a GROUP BY x
SELECT (SELECT max(y) FROM b WHERE b.x = a.x) AS c, count(*) FROM a GROUP BY 1
SELECT id, (SELECT max((SELECT count(*) FROM c WHERE c.x = a.x AND c.y <= b.y)) FROM b WHERE b.x <> a.y) AS c FROM a
SELECT id, (SELECT sum(k) FROM (SELECT y, count(*) AS k FROM b WHERE b.x = a.x GROUP BY y) g WHERE k > 0) AS c FROM a
SELECT id, (SELECT min(c.y) FROM b, c WHERE b.x = a.x AND c.x = b.y AND c.id <> b.id) AS c FROM a
SELECT id, (WITH w AS (SELECT y FROM b WHERE x = a.x) SELECT count(*) FROM w JOIN w v ON w.y < v.y) AS c FROM a
SELECT a.id, b.id AS other FROM a JOIN b ON b.x = a.x AND b.y = (SELECT min(y) FROM c WHERE c.x = a.x)

-- group: IN and EXISTS
SELECT id FROM a WHERE x = 1 OR y IN (SELECT x FROM b)
SELECT id, x IN (SELECT y FROM b WHERE b.x = a.y) AS c, x NOT IN (SELECT y FROM b WHERE id < 3) AS d FROM a
SELECT id, 2 IN (SELECT y FROM b WHERE b.x > a.x) AS c, n IN (SELECT x FROM b) AS d FROM a
SELECT id, EXISTS (SELECT 1 FROM b WHERE b.x = a.x AND b.y <> a.y) FROM a
SELECT x, count(*) IN (SELECT y FROM b) AS c FROM a GROUP BY x
SELECT id FROM a WHERE y IN (SELECT max(y) FROM b WHERE b.x = a.x)
SELECT id FROM a WHERE y NOT IN (SELECT count(*) FROM b WHERE b.x = a.x GROUP BY y)
SELECT id FROM a WHERE NOT EXISTS (SELECT 1 FROM b WHERE b.id < 3 AND NOT EXISTS (SELECT 1 FROM c WHERE c.x = a.x AND c.y = b.y))
SELECT id FROM a WHERE x IN (SELECT x FROM b WHERE y IN (SELECT y FROM c) AND id > (SELECT 0.5 * sum(y) FROM c WHERE c.x = b.x))
SELECT id FROM a WHERE EXISTS (SELECT y FROM b WHERE x = a.x INTERSECT SELECT y FROM c WHERE x <> a.x)

-- group: Lateral joins
SELECT a.id, t.* FROM a, LATERAL (SELECT y, s FROM b WHERE b.x = a.x ORDER BY y, id LIMIT 2) t
SELECT a.id, k FROM a LEFT JOIN LATERAL (SELECT count(*) AS k FROM b WHERE b.x = a.x) t ON k > 1
SELECT id, v FROM a, LATERAL (VALUES (x), (y + 1)) t (v)
SELECT a.id, r FROM a, LATERAL (SELECT rank() OVER (ORDER BY y) AS r FROM b WHERE b.x <= a.x) t
SELECT a.id, t.* FROM a, LATERAL (SELECT b.y, c.s FROM b LEFT JOIN c ON c.x = a.x AND c.y = b.y WHERE b.id < 3) t
SELECT a.id, t.* FROM a, LATERAL (SELECT p.y, c.s FROM (SELECT * FROM b WHERE x = a.x) p FULL JOIN c ON c.y = p.y) t
SELECT a.id, t.* FROM a, LATERAL (SELECT p.y, c.s FROM (SELECT * FROM b WHERE x = a.x) p RIGHT JOIN c ON c.y = p.y) t
SELECT a.id, t.* FROM a, LATERAL (SELECT p.y, c.s FROM (SELECT y FROM b WHERE x = a.x) p LEFT JOIN c ON c.y = p.y) t
SELECT a.id, t.* FROM a, LATERAL (SELECT p.y, q.s FROM (SELECT y FROM b WHERE x = a.x) p, (SELECT s, y FROM c WHERE x > a.y) q WHERE p.y <> q.y + a.x) t
SELECT a.id, u FROM a, LATERAL (SELECT u FROM b, UNNEST(ARRAY[b.y, a.y]) AS u WHERE b.x = a.x) t

-- group: Subqueries in the condition of an outer join
SELECT a.id, b.id AS other FROM a LEFT JOIN b ON b.x = a.x AND b.y = (SELECT min(y) FROM c WHERE c.x = a.x)
SELECT a.*, b.s AS other FROM a LEFT JOIN b ON b.x = a.x AND b.y IN (SELECT y FROM c WHERE c.x >= b.x)
SELECT a.id, b.id AS other FROM a RIGHT JOIN b ON b.x = (SELECT max(x) FROM c WHERE c.y = a.y) AND b.id > (SELECT min(id) FROM c)
SELECT a.id, b.id AS other FROM a FULL JOIN b ON b.x = a.x AND EXISTS (SELECT 1 FROM c WHERE c.y = a.y) AND b.y NOT IN (SELECT x FROM c WHERE id < 2)
SELECT a.id, b.id AS other FROM a LEFT JOIN b ON b.x = a.x AND EXISTS (SELECT 1 FROM c WHERE c.x = a.y AND c.y <= b.y)
SELECT a.s, b.n FROM (SELECT s, x FROM a) a LEFT JOIN b ON a.x IS NULL OR b.y IN (SELECT y FROM c WHERE c.x = a.x)
SELECT a.*, b.id AS other FROM (SELECT s, x, y FROM a) a RIGHT JOIN b ON b.x = a.x AND (SELECT count(*) FROM c WHERE c.y = a.y + b.y) = 0
SELECT a.s AS own, b.* FROM (SELECT s, x, y FROM a) a FULL JOIN b ON b.x = a.x AND a.y > (SELECT min(y) FROM c WHERE c.x = b.y AND c.x <> a.y)
SELECT a.id, t.y FROM a LEFT JOIN LATERAL (SELECT y FROM b WHERE b.x = a.x) t ON t.y < (SELECT max(y) FROM c WHERE c.x = t.y) + a.y
SELECT id, (SELECT count(p.id) FROM b LEFT JOIN (SELECT * FROM c WHERE c.y <> a.y) p ON p.x >= a.x AND (SELECT b.y + p.y) > 2) AS c FROM a
SELECT id, (SELECT count(c.id) FROM b LEFT JOIN c ON c.x = b.x AND c.y >= (SELECT min(y) FROM b d WHERE d.x = a.x)) AS c FROM a
SELECT a.id, g FROM a LEFT JOIN generate_series(0, x) g ON g IN (SELECT y FROM b WHERE b.x = a.y)

-- group: Subqueries in FILTER, VALUES and functions in FROM
SELECT x, count(*) FILTER (WHERE y IN (SELECT y FROM b WHERE b.x = a.x)) AS c, max(id) FILTER (WHERE id < (SELECT avg(id) FROM c)) FROM a GROUP BY ROLLUP (x)
SELECT array_agg(id ORDER BY id DESC) FILTER (WHERE EXISTS (SELECT 1 FROM b WHERE b.x > a.y)) FROM a
SELECT id, sum(y) FILTER (WHERE x = (SELECT max(x) FROM b WHERE b.y = a.y)) OVER (ORDER BY id) FROM a
SELECT id, (SELECT sum(a.y) FILTER (WHERE b.y > (SELECT min(y) FROM c WHERE c.x = a.x)) FROM b) AS c FROM a
SELECT * FROM (VALUES (1, (SELECT max(s) FROM a)), (2.5, 'z'), ((SELECT count(*) FROM b), NULL)) v
SELECT id, v FROM a, LATERAL (VALUES ((SELECT count(*) FROM b WHERE b.x = a.x)), (y), (7)) t (v)
SELECT id FROM a WHERE y IN (VALUES ((SELECT min(y) FROM b)), ((SELECT max(y) FROM c WHERE c.x = a.x)))
SELECT array_agg(v) FROM (VALUES (9), ((SELECT max(id) FROM a)), (-1)) t (v)
SELECT * FROM generate_series((SELECT min(x) FROM a), (SELECT max(id) FROM b)) g
SELECT a.*, g FROM a, generate_series(1, (SELECT count(*) FROM b WHERE b.x = a.x)) g
SELECT id, u.* FROM a LEFT JOIN unnest(ARRAY(SELECT s FROM b WHERE b.x = a.x ORDER BY id)) WITH ORDINALITY u ON true
SELECT id, g FROM a LEFT JOIN generate_series(0, (SELECT max(y) FROM b WHERE b.x = a.x)) g ON g > y
SELECT id, g FROM a RIGHT JOIN generate_series(0, (SELECT max(y) FROM b)) g ON g = y

-- group: Set operations
SELECT x, y FROM a INTERSECT SELECT x, y FROM b
SELECT x FROM a EXCEPT SELECT y FROM b WHERE id < 3
SELECT x FROM a INTERSECT ALL SELECT y FROM b
SELECT x FROM a EXCEPT ALL SELECT y::bigint FROM b
SELECT x FROM a UNION SELECT y FROM b INTERSECT SELECT x FROM c EXCEPT SELECT 1
SELECT count(*) FROM (SELECT n FROM a INTERSECT SELECT x FROM b) q

-- group: Grouping
SELECT x, y, count(*), sum(id), grouping(x, y) FROM a GROUP BY ROLLUP (x, y)
SELECT x, s, count(DISTINCT y) FILTER (WHERE id > 1) AS c, max(y) FROM a WHERE id > 4 GROUP BY CUBE (x, s)
SELECT x, y % 2 AS odd, s, count(*) FROM a GROUP BY s, GROUPING SETS ((x, y % 2), x, x, ()) HAVING grouping(x) = 0
SELECT count(*), array_agg(id ORDER BY id) FROM a WHERE y > 2 GROUP BY GROUPING SETS ((), ())
SELECT x, y, rank() OVER (PARTITION BY grouping(y) ORDER BY sum(id)) FROM a GROUP BY ROLLUP ((x, y), s)
SELECT count(*) FROM a GROUP BY ()
SELECT a.id, a.s, a.n, count(b.id) FROM a LEFT JOIN b ON b.x = a.x GROUP BY a.id
SELECT a.id, a.y + b.y AS c, b.s, count(*) FROM a FULL JOIN b ON b.x = a.x CROSS JOIN c GROUP BY a.id, b.id
SELECT x, count(*) FROM a GROUP BY x ORDER BY sum(y) DESC

-- group: Join order
SELECT a.id, b.s, c.n FROM a, b, c WHERE a.x = c.x AND b.y = c.y AND a.id <> b.id
SELECT a.id, b.s, d.y FROM a, b, c, a d WHERE a.x = d.y AND c.x = d.x AND b.id = c.y AND b.x > 0
SELECT a.id, b.id AS other FROM a LEFT JOIN b ON (a.x = b.x AND a.y > 1) OR (b.y < 2 AND a.x = b.x)
SELECT a.id, b.s FROM a, b, c WHERE a.x = c.x AND b.y = c.y AND c.id = (SELECT min(id) FROM c WHERE y = b.y)
SELECT a.id, b.s, c.n FROM a, b, c WHERE (a.x = b.x AND b.y = c.y AND c.x > 0) OR (b.y = c.y AND a.x = b.x AND a.y = 1)

-- group: Rows that fail only within an epoch
SELECT id, 12 / (SELECT count(*) FROM a d WHERE d.x = a.x) AS c FROM a WHERE x IS NOT NULL
SELECT id, 12 / (SELECT count(*) FROM a d WHERE d.id <= a.id) AS c FROM a
SELECT a.id, 12 / coalesce(d.id + 1, 0) AS c FROM a LEFT JOIN a d ON d.id = a.id

-- group: Window frames
SELECT id, sum(y) OVER (ORDER BY id ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING) FROM a
SELECT id, array_agg(y) OVER w, first_value(s) OVER w, last_value(s) OVER w, nth_value(id, 2) OVER w FROM a WINDOW w AS (ORDER BY id DESC ROWS BETWEEN 1 PRECEDING AND 2 FOLLOWING EXCLUDE CURRENT ROW)
SELECT id, count(*) OVER w, min(id) OVER w, avg(id) OVER w FROM a WINDOW w AS (ORDER BY y GROUPS BETWEEN 1 PRECEDING AND 1 FOLLOWING EXCLUDE TIES)
SELECT id, sum(id) OVER (PARTITION BY s ORDER BY y DESC NULLS LAST RANGE BETWEEN 1 FOLLOWING AND 2 FOLLOWING) FROM a
SELECT id, max(id) OVER (ORDER BY y NULLS FIRST RANGE BETWEEN 2 PRECEDING AND 1 PRECEDING EXCLUDE GROUP) FROM a
SELECT id, count(*) OVER (ORDER BY n RANGE 0.5 PRECEDING), count(*) OVER (ORDER BY y::float8 RANGE BETWEEN CURRENT ROW AND 1.5 FOLLOWING) AS c FROM a
SELECT id, count(*) OVER (ORDER BY date '2024-01-31' + 15 * id RANGE BETWEEN '1 month' PRECEDING AND '15 days' FOLLOWING) FROM a
SELECT id, count(*) OVER (ORDER BY 2147483644 + y RANGE BETWEEN CURRENT ROW AND 9223372036854775807 FOLLOWING) FROM a
SELECT id, sum(id) FILTER (WHERE x > 0) OVER (ORDER BY id ROWS BETWEEN 1 FOLLOWING AND UNBOUNDED FOLLOWING), count(*) OVER (ORDER BY id ROWS BETWEEN 1 PRECEDING AND 3 PRECEDING) FROM a
SELECT id, sum(id) OVER (w ORDER BY y GROUPS CURRENT ROW), count(*) OVER (w ROWS BETWEEN UNBOUNDED PRECEDING AND UNBOUNDED FOLLOWING EXCLUDE GROUP) FROM a WINDOW w AS (PARTITION BY x)
SELECT id, nth_value(y, 3) OVER (ORDER BY y), nth_value(y, 2) OVER (ORDER BY y GROUPS BETWEEN UNBOUNDED PRECEDING AND 1 FOLLOWING EXCLUDE TIES) AS c FROM a
SELECT id, ntile(3) OVER (ORDER BY id), ntile(9) OVER (ORDER BY id) AS c, percent_rank() OVER w, cume_dist() OVER w FROM a WINDOW w AS (PARTITION BY s ORDER BY y)
SELECT a.id, t.* FROM a, LATERAL (SELECT sum(y) OVER (ORDER BY id ROWS BETWEEN CURRENT ROW AND 1 FOLLOWING) FROM b WHERE b.x <= a.x) t

-- group: Set-returning functions
SELECT id, unnest(ARRAY[x, y]) + 1 AS u FROM a
SELECT id, generate_series(1, x) AS g, unnest(ARRAY[s, 'z']), generate_series(0, generate_series(1, y)) AS h FROM a
SELECT unnest(ARRAY[x, y]) AS u, count(*) FROM a GROUP BY 1
SELECT x, generate_series(1, count(*)) FROM a GROUP BY x
SELECT DISTINCT unnest(ARRAY[rank() OVER (ORDER BY y), (SELECT max(id) FROM b)]) AS u FROM a ORDER BY 1 LIMIT 3
SELECT id, g.* FROM a, generate_series(x, y) WITH ORDINALITY AS g (v, place)
SELECT id, g FROM a LEFT JOIN generate_series(x, y) g ON true
SELECT id, g FROM a LEFT JOIN LATERAL generate_series(0, x) AS g ON g > y
SELECT id, u.* FROM a, unnest(ARRAY[x], ARRAY[s, 'z']) AS u (p, q), upper(s) AS t WHERE t <> 'S0'
SELECT id, key, value FROM a, jsonb_each_text(jsonb_build_object('x', x, 's', s))
SELECT id, e, e.value FROM a, jsonb_array_elements_text(jsonb_build_array(x, s)) e
SELECT id, r.* FROM a, jsonb_to_record(jsonb_build_object('x', x, 'S', s, 'l', ARRAY[x, y], 'j', s, 't', n)) AS r (x int, s text, l bigint[], j jsonb, t numeric(4, 2))
SELECT id, r.v FROM a LEFT JOIN jsonb_to_recordset((SELECT jsonb_agg(jsonb_build_object('v', y)) FROM b WHERE b.x = a.x)) r (v text) ON true
SELECT id, d, l, b, o FROM a, json_to_recordset('[{"d": "2024-01-31", "l": "{1,2}", "b": "ab", "o": {"k": 1}}, {}]') AS (d date, l int[], b bytea, o text)
SELECT id, r.* FROM a, jsonb_to_record(CASE WHEN x > 1 THEN '{"p": true}'::jsonb END) AS r (p boolean, q int)
SELECT id, ARRAY(SELECT s FROM b WHERE b.x = a.x ORDER BY y DESC, id LIMIT 2) FROM a
SELECT id, y > ALL (SELECT y FROM b WHERE b.x = a.x) AS c FROM a WHERE x <= ANY (SELECT y FROM c)
SELECT id FROM a WHERE y >= ALL (SELECT y FROM b WHERE id < 2)

-- group: Filters on now()
SELECT count(*) FROM a WHERE to_timestamp(id) > now() - INTERVAL '2 seconds'
SELECT id FROM a WHERE to_timestamp(id + y) BETWEEN now() - INTERVAL '1 second' AND now() + INTERVAL '1 second'
SELECT id FROM a WHERE now() - to_timestamp(id) < '2 seconds' AND now() > to_timestamp(x)
SELECT id FROM a WHERE id = extract(epoch FROM now())
SELECT a.id, b.id AS other FROM a, c, b WHERE a.x = b.x AND b.y = c.id AND to_timestamp(b.id) >= now()
SELECT a.id, b.id AS other FROM a LEFT JOIN b ON a.x = b.x WHERE to_timestamp(coalesce(b.id, 3)) >= now()
SELECT x FROM a GROUP BY x HAVING to_timestamp(max(id)) < now() + INTERVAL '1 second' AND count(*) < 3
SELECT id FROM a WHERE NOT EXISTS (SELECT 1 FROM b WHERE b.x = a.x AND to_timestamp(b.id) > now())
SELECT id, (SELECT count(*) FROM b WHERE to_timestamp(b.id + a.y) > now()) AS c FROM a

-- group: The order of a subquery
SELECT array_agg(s), string_agg(id::text, ',') FROM (SELECT id, s FROM a ORDER BY y DESC, id) q WHERE id > 0
SELECT * FROM (SELECT x, s FROM (SELECT * FROM a ORDER BY y DESC, id LIMIT 5) p WHERE id > 1) q LIMIT 2
SELECT (WITH w AS (SELECT s FROM a ORDER BY id DESC) SELECT array_agg(s) FROM w) AS c
SELECT q.*, b.id FROM (SELECT x FROM a ORDER BY y, id LIMIT 3) q JOIN b USING (x)

-- A column does not hide an outer table of its name.
SELECT id, (SELECT count(*) FROM b WHERE b.x = x.id) FROM a x

-- All calls see ties in one order. These results are the same for any such order.
SELECT id, after IS NOT DISTINCT FROM lead(id) OVER (ORDER BY place) AS follows, before IS NOT DISTINCT FROM lag(id) OVER (ORDER BY place) FROM (SELECT id, lag(id) OVER w AS before, lead(id) OVER w AS after, row_number() OVER w AS place FROM a WINDOW w AS (ORDER BY x)) t
SELECT id, (lag(id) OVER w = lead(id) OVER w) IS TRUE FROM a WINDOW w AS (PARTITION BY x)
SELECT id, first_value(id) OVER w + first_value(-id) OVER w AS firsts, last_value(id) OVER w + (array_agg(-id) OVER w)[count(*) OVER w] AS lasts, nth_value(-id, 1) OVER w + first_value(id) OVER w FROM a WINDOW w AS (ORDER BY x)
