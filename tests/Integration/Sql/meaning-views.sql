SELECT at::date, sum(id) FROM people GROUP BY 1;
SELECT name FROM people ORDER BY name LIMIT 3;
SELECT id, at, until, day, at::text AS shown, at + INTERVAL '1 day' AS later, at < until AS ends, to_jsonb(at) AS json,
  at AT TIME ZONE current_setting('TimeZone') AS local, coalesce(until, 'infinity') > '2024-03-10' AS lasts FROM people;
WITH days AS (SELECT d FROM generate_series(timestamptz '2024-03-09', '2024-03-12', '1 day') d)
  SELECT d, count(id) FROM days LEFT JOIN people ON date_trunc('day', at) = d GROUP BY d;
SELECT id, count(*) OVER (ORDER BY at RANGE INTERVAL '1 day' PRECEDING) FROM people;
SELECT id, (SELECT jsonb_agg(q) FROM (SELECT p.at, p.day) q) FROM people p;
SELECT id % 5 AS n, min(name), max(swedish), min(code) AS c, max(name COLLATE "C") AS b, max(ARRAY[name, name]) AS a,
  string_agg(name, '/' ORDER BY name DESC), array_agg(DISTINCT swedish), max(id::text || '-a') AS d,
  percentile_disc(0.5) WITHIN GROUP (ORDER BY name) FROM people GROUP BY 1;
SELECT id, rank() OVER (ORDER BY name), lag(swedish) OVER (ORDER BY swedish, id), greatest(name, swedish),
  dense_rank() OVER (ORDER BY name::char(3)), lower(name), upper(name), initcap(name), upper(code) AS c,
  name ILIKE '%Ä%' AS a, code ILIKE '%Ä%' AS b, name COLLATE numbers < '02' AS small FROM people;
SELECT a.id, count(*) FROM people a JOIN people b ON a.name < b.swedish GROUP BY 1;
SELECT name FROM people UNION SELECT swedish FROM people ORDER BY 1 DESC LIMIT 9;
SELECT a.id, count(*), bool_or(a.mail = b.name) FROM people a JOIN people b USING (mail) GROUP BY 1;
SELECT lower(mail), count(*), mail::text = ANY(array_agg(mail::text)) AS spelled FROM people GROUP BY ROLLUP (mail);
SELECT count(DISTINCT mail), lower(max(mail)), lower(array_agg(DISTINCT mail)::text) AS mails,
  (SELECT count(*) FROM (SELECT DISTINCT mail FROM people) q) AS once,
  (SELECT count(*) FROM (SELECT mail FROM people EXCEPT SELECT upper(name)::citext FROM people) q) AS rest FROM people;
SELECT DISTINCT ON (mail) id, mail FROM people ORDER BY mail, id;
SELECT id, mail IN ('A', 'z') AS a, mail LIKE 'A%' AS b, mail ~ 'Z' AS c, mail < 'B' AS d, mail = ANY('{A,ä}') AS e,
  strpos(mail, 'A'), replace(mail, 'A', '.'), split_part(mail, 'z', 1), translate(mail, 'a', 'x'), nullif(mail, 'A'),
  regexp_replace(mail, 'A', '', 'g'), array_position(ARRAY[mail], 'A'), rank() OVER (PARTITION BY mail ORDER BY id),
  (SELECT count(*) FROM people b WHERE b.mail = a.mail) FROM people a;
SELECT id, spaced = 'a'::char(3) AS padded, spaced::text = 'a'::char(3) AS plain FROM people a
  WHERE EXISTS (SELECT FROM people b WHERE b.id = a.id + 1);
SELECT address, count(*) FROM people WHERE loose COLLATE "C" <> 'a' GROUP BY 1
