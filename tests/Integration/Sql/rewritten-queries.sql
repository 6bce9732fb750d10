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
