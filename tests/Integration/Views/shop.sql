CREATE EXTENSION citext;
CREATE EXTENSION ltree;
CREATE EXTENSION hstore;
CREATE EXTENSION intarray;
CREATE EXTENSION pgcrypto;
CREATE EXTENSION unaccent;
CREATE EXTENSION "uuid-ossp";
CREATE SCHEMA report;
CREATE TYPE state AS ENUM ('new', 'paid');
CREATE TABLE customers (id int PRIMARY KEY, name citext, region ltree, secret text);
CREATE TABLE orders (id int PRIMARY KEY, customer int, state state, net numeric, note text, at timestamptz,
    gross numeric GENERATED ALWAYS AS (net * 1.2) STORED);
CREATE TABLE events (id int PRIMARY KEY);
CREATE TABLE old_events (PRIMARY KEY (id)) INHERITS (events);
CREATE TABLE left_out (id int PRIMARY KEY);
INSERT INTO customers VALUES (1, 'Mia', 'eu.de.berlin', 'pin-1'), (2, 'zoe', 'eu.denmark', 'pin-2'), (3, NULL, 'us', NULL);
INSERT INTO orders SELECT i, i % 3, (ARRAY['new', 'paid'])[i % 2 + 1]::state, i * 1.5, (ARRAY['7', 'x', NULL])[i % 3 + 1],
    timestamptz '2026-03-01 02:00Z' + i * interval '5 hours' FROM generate_series(1, 300) i;
INSERT INTO events VALUES (1);
INSERT INTO old_events VALUES (2);

CREATE FUNCTION rate() RETURNS numeric LANGUAGE sql RETURN 0.5;
CREATE FUNCTION report.fee(amount numeric) RETURNS numeric LANGUAGE sql SET search_path = public
    AS 'SELECT amount * rate()';
CREATE FUNCTION as_number(written text) RETURNS int LANGUAGE plpgsql AS $$
BEGIN RETURN written::int; EXCEPTION WHEN OTHERS THEN RETURN -1; END $$;
CREATE FUNCTION label(who int) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
    result text := 'last ';
    newest int;
BEGIN
    SELECT net INTO newest FROM orders WHERE customer = who ORDER BY id DESC;
    IF newest IS NULL THEN RETURN 'none'; ELSIF who = 1 THEN result := upper(result); END IF;
    CASE who WHEN 2, 3 THEN newest = newest + 1; ELSE NULL; END CASE;
    RETURN result || newest;
END $$;
CREATE FUNCTION looping(n int) RETURNS int LANGUAGE plpgsql AS $$
BEGIN WHILE n > 1 LOOP n := n - 2; END LOOP; RETURN n; END $$;
CREATE FUNCTION joined(a text, b text) RETURNS text STRICT LANGUAGE plpgsql AS $$
BEGIN IF a <> b THEN RETURN a || '/' || b; END IF; RAISE 'twice'; END $$;
CREATE AGGREGATE path_of(text) (SFUNC = joined, STYPE = text, FINALFUNC = upper);
CREATE AGGREGATE all_of(anycompatiblearray) (SFUNC = array_cat, STYPE = anycompatiblearray, INITCOND = '{}');
CREATE FUNCTION initial(events) RETURNS text LANGUAGE sql AS 'SELECT chr(96 + $1.id)';
CREATE FUNCTION initials() RETURNS text LANGUAGE sql AS 'SELECT path_of(e.initial ORDER BY id DESC) FROM events e';

CREATE VIEW paid AS SELECT id, customer, gross, note, at::date AS day FROM orders
    WHERE state = 'paid';
CREATE MATERIALIZED VIEW report.spent AS SELECT c.id, name, report.fee(sum(gross)), sum(as_number(note)), max(day)
    FROM customers c JOIN paid ON customer = c.id GROUP BY c.id;
CREATE UNIQUE INDEX spent_id ON report.spent (id);
CREATE VIEW "Odd ones" AS SELECT id, label(id), name = 'MIA' AS is_mia, region <@ 'eu.de' AS is_german,
    region ~ '*.de*|x.*{,1}' AS matches, nlevel(region), subpath(region, -1) || 'a'::ltree AS last,
    index(region, 'de'), (SELECT all_of(ARRAY[e.id] ORDER BY e.id) FROM events e), initials(),
    uuid_generate_v3(uuid_ns_url(), name), uuid_generate_v5(uuid_ns_dns(), name), uuid_ns_oid(), uuid_nil(),
    (SELECT count(*) FROM ONLY old_events) AS old_events,
    (SELECT path_of(DISTINCT chr(100 - e.id)) FROM events e, events again) AS each_once,
    (SELECT path_of(DISTINCT chr(100 + e.id) ORDER BY chr(100 + e.id) DESC) FROM events e, events again) AS falling,
    (SELECT path_of(e.initial ORDER BY e.id) FILTER (WHERE e.id > 1) FROM events e) AS filtered,
    'now'::text::date > '2020-01-01' AS is_late FROM customers;
CREATE VIEW secrets AS SELECT id, secret FROM customers;
CREATE VIEW searched AS SELECT id, to_tsvector(note) FROM paid;
CREATE VIEW parity AS SELECT id, looping(id) FROM paid;
CREATE VIEW uncaptured AS TABLE left_out;
CREATE VIEW mine AS SELECT id FROM orders WHERE note = current_setting('app.user', true);
CREATE TABLE hashed (id int PRIMARY KEY, hash int GENERATED ALWAYS AS (hashint4(id)) STORED);
CREATE VIEW hashes AS SELECT hash FROM hashed;

CREATE TYPE size AS ENUM ('small', 'large');
CREATE TYPE pair AS (n int, size size);
CREATE TABLE stays (id int PRIMARY KEY, guest text, size size, during tstzrange, tags hstore);
INSERT INTO stays VALUES (1, 'Zoë Weiß', 'large', '[2026-03-01,2026-03-09)', 'bed=>2'), (2, 'Łukasz', 'small', '[2026-04-29,)', '');
CREATE VIEW extended AS SELECT id, unaccent(guest), unaccent('unaccent', guest) AS named, encode(digest(guest, 'sha1') || digest(guest::bytea, 'md5'), 'hex'),
    tags -> 'bed' AS beds, tags ? 'bed' AS has_bed, exist(tags, 'x'), hstore_to_jsonb(tags), lower(during)::date,
    (SELECT count(*) FROM paid WHERE during @> day::timestamptz), rank() OVER (ORDER BY during DESC),
    uniq(sort(intset(id) || '{3,1}'::int[])), idx(sort_desc(ARRAY[id, 2]), 1), icount(ARRAY[id]),
    enum_range(size)::text, enum_first(size), enum_last(size), to_jsonb(ROW(id, size)::pair),
    (SELECT sum(n) FROM jsonb_populate_recordset(NULL::pair, '[{"n": 1}, {"n": 2}]')),
    (SELECT array_agg(DISTINCT size)::text || jsonb_agg(DISTINCT to_jsonb(id * 5)) FROM stays) AS ordered,
    (SELECT max(n) FROM unnest(ARRAY[[id], [0]]) n), guest SIMILAR TO 'Z%' AS is_last, ROW(id, guest, NULL::int)::text AS whole
FROM stays;
