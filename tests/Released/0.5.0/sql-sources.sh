#!/usr/bin/env bash
# The examples of the pages sql/sources, sql/keys, sql/reading, sql/queries, sql/import and sql/clients.
# Needs: postgres psql python3
source "$(dirname "$0")/files/common.bash"

create_shop
psql -q shop <<'SQL'
ALTER TABLE orders ADD at timestamptz DEFAULT '2020-01-31', ADD expires timestamptz DEFAULT '2020-02-29', ADD total int;
UPDATE orders SET total = price;
CREATE TABLE archived_orders (LIKE orders INCLUDING INDEXES);
CREATE TABLE lines (id int PRIMARY KEY, order_id int, sku text);
INSERT INTO lines VALUES (1, 1, 'tea'), (2, 1, 'jam');
CREATE SCHEMA report;
CREATE VIEW report.spent AS SELECT customer, sum(price) FROM orders GROUP BY customer;
SQL
serve millrace server --data ./data --sql "$SQL"

sql "CREATE SOURCE shop FROM '$SHOP' FOR ALL TABLES;
CREATE MATERIALIZED VIEW spent AS SELECT customer, sum(price) FROM orders GROUP BY customer;"
run millrace sql "SELECT * FROM spent WHERE customer = 7" -o json
members customer sum
run millrace sql "ALTER SOURCE shop SET (tables = 'orders, customers', mask = 'customers.email', dry_run)"
sql "ALTER SOURCE shop RESYNC WITH (tables = 'orders'); ALTER SOURCE shop REFRESH; FLUSH"

# Keys.
sql "CREATE MATERIALIZED VIEW documents AS
SELECT o.id, c.name, jsonb_agg(l.sku ORDER BY l.id) AS skus
FROM orders o JOIN customers c ON c.id = o.customer LEFT JOIN lines l ON l.order_id = o.id
GROUP BY o.id, c.name;"
run millrace consume documents --from-beginning --max 1 --filter jam
members --records key value
sql "CREATE MATERIALIZED VIEW all_orders WITH (key = 'id') AS TABLE orders UNION ALL TABLE archived_orders;"
run millrace consume all_orders --from-beginning --max 3 -o name
sort "$OUTPUT"

# Indexes, the clock and functions.
run millrace sql "CREATE INDEX ON orders (customer, at DESC);
EXPLAIN ANALYZE SELECT * FROM orders WHERE customer = 7 ORDER BY at DESC LIMIT 20;"
sql "CREATE MATERIALIZED VIEW states WITH (clock_granularity = '10 seconds') AS
SELECT id, CASE WHEN expires < now() THEN 'late' ELSE 'open' END AS state, now() - at AS age FROM orders;"
sql "SELECT id, state FROM states ORDER BY id"
sql "$(cat <<'SQL'
CREATE FUNCTION orders_of(who int, above numeric DEFAULT 0) RETURNS SETOF orders LANGUAGE sql
AS $$ SELECT * FROM orders WHERE customer = who AND total > above $$;

SELECT c.name, o.total FROM customers c, orders_of(c.id, above => 100) o;
SQL
)"

# Imports. A slow machine can miss the few seconds that VERIFY VIEW has for its snapshot.
run millrace sql "IMPORT VIEW report.spent FROM SOURCE shop"
until_success millrace sql "VERIFY VIEW report.spent"
sql "SELECT * FROM report.spent ORDER BY customer"

# Clients.
sql "CREATE SCHEMA marts;
SET search_path = marts, public;
CREATE MATERIALIZED VIEW sold AS SELECT count(*) FROM orders;
ALTER MATERIALIZED VIEW sold RENAME TO sales;
ALTER MATERIALIZED VIEW sales SET SCHEMA public;
DROP SCHEMA marts;"
sql "SELECT * FROM sales"
run psql -v ON_ERROR_STOP=1 copy <<SQL
CREATE EXTENSION postgres_fdw;
CREATE SERVER millrace FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '127.0.0.1', port '$SQL_PORT', dbname 'millrace');
CREATE USER MAPPING FOR CURRENT_USER SERVER millrace;
IMPORT FOREIGN SCHEMA public FROM SERVER millrace INTO public OPTIONS (import_generated 'false');
SQL
show psql copy -Atc "SELECT * FROM spent ORDER BY customer"
