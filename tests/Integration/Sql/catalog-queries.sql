-- psql prints the same for PostgreSQL and for the SQL port. The tables are those of catalog-tables.sql.
\set VERBOSITY sqlstate
SELECT 'shop.items'::regclass, 'pg_class'::regclass::oid AS oid, 1259::regclass, to_regclass('items'), 'int4[]'::regtype,
  'character varying'::regtype::oid AS oid, 'shop'::regnamespace, 'in ' || 'shop.cheap'::regclass, 0::regclass;
SELECT 'absent'::regclass;
SELECT 'absent'::regtype;
SELECT relname, relkind, relnatts, pg_table_is_visible(oid) FROM pg_class
  WHERE relnamespace = 'shop'::regnamespace AND relname <> 'prices_pkey' ORDER BY 1;
SELECT attnum, attname, format_type(atttypid, atttypmod), atttypid::regtype, attlen, attnotnull FROM pg_attribute
  WHERE attrelid = 'shop.lines'::regclass AND attnum > 0 ORDER BY 1;
SELECT indexrelid::regclass, indkey, indkey[0], array_lower(indkey, 1), 1 = ANY(indkey), indisprimary,
  pg_get_indexdef(indexrelid, 2, true) FROM pg_index WHERE indrelid = 'shop.lines'::regclass;
SELECT conname, contype, conkey, pg_get_constraintdef(oid) FROM pg_constraint
  WHERE conrelid = 'shop.lines'::regclass AND contype <> 'n';
SELECT DISTINCT r.ev_class::regclass::text, d.refobjid::regclass::text FROM pg_rewrite r JOIN pg_depend d ON d.objid = r.oid
  WHERE d.refobjid = 'shop.items'::regclass ORDER BY 1;
SELECT table_name, column_name, ordinal_position, is_nullable, data_type, udt_name, character_maximum_length,
  character_octet_length, numeric_precision, numeric_precision_radix, numeric_scale, datetime_precision
  FROM information_schema.columns WHERE table_schema = 'shop' AND table_name <> 'prices' ORDER BY 1, 3;
SELECT c.constraint_name, k.column_name, k.ordinal_position FROM information_schema.table_constraints c
  JOIN information_schema.key_column_usage k USING (constraint_schema, constraint_name)
  WHERE c.table_schema = 'shop' AND c.table_name = 'lines' AND constraint_type = 'PRIMARY KEY' ORDER BY 3;
SELECT has_table_privilege('shop.items', 'select'), has_schema_privilege(current_user, 'shop', 'usage');
SELECT pg_size_pretty(10239::bigint), pg_size_pretty(10240::bigint), pg_size_pretty(-123456789012);
\d shop.cheap

-- Metabase reads the columns of materialized views from pg_class, and must not get them twice.
SET application_name = 'Metabase';
SELECT DISTINCT table_name FROM information_schema.columns WHERE table_schema = 'shop' ORDER BY 1;
SELECT c.relname, has_any_column_privilege(current_user, 'shop.' || c.relname, 'select') FROM pg_class c
  LEFT JOIN pg_stat_user_tables s ON s.relname = c.relname AND s.n_live_tup > 100 WHERE c.oid = 'shop.lines'::regclass;
SELECT (information_schema._pg_expandarray(indkey)).n FROM pg_index WHERE indrelid = 'shop.lines'::regclass ORDER BY 1;
RESET application_name;

WITH RECURSIVE powers (n) AS (SELECT 1 UNION ALL SELECT n * 2 FROM powers WHERE n < 8) SELECT * FROM powers ORDER BY 1;
WITH RECURSIVE ring (n) AS (SELECT 0 UNION SELECT (n + 1) % 3 FROM ring) SELECT count(*) FROM ring;
SELECT typname, (WITH RECURSIVE chain (oid) AS (
    SELECT t.oid UNION ALL SELECT e.typelem FROM pg_type e, chain WHERE e.oid = chain.oid AND e.typelem <> 0)
  SELECT count(*) FROM chain) FROM pg_type t WHERE typname IN ('int4', '_int4') ORDER BY 1;

SET search_path = absent, shop, public;
SELECT current_schema, current_schemas(true), 'items'::regclass, count(*) FROM items;
WITH items AS (SELECT 7 AS id) SELECT items.id, i.id FROM items, shop.items i ORDER BY 2;
SET search_path = pg_catalog;
SELECT * FROM items;
RESET search_path;

SAVEPOINT outside;
BEGIN;
SET app.tenant = 'a';
SAVEPOINT first;
SET app.tenant = 'b';
DECLARE numbers CURSOR FOR VALUES (1), (2), (3);
MOVE 1 IN numbers;
FETCH numbers;
ROLLBACK TO first;
SELECT current_setting('app.tenant'), current_setting('app.absent', true);
RELEASE first;
ROLLBACK TO first;
ROLLBACK;

CREATE SCHEMA shop;
CREATE TABLE absent.items (id int PRIMARY KEY);
DROP SCHEMA shop;
ALTER TABLE shop.items RENAME TO lines;
