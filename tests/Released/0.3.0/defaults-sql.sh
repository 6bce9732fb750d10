#!/usr/bin/env bash
# A view's key is its whole GROUP BY, and a source's tables are in public. Both outlast the setting.
# Needs: postgres psql python3
export MILLRACE_COMPATIBILITY=0.3
source "$(dirname "$0")/files/common.bash"

create_shop
psql -qX shop -c "CREATE SCHEMA icu; CREATE TABLE icu.wards (id int PRIMARY KEY); INSERT INTO icu.wards VALUES (1), (2);
  CREATE TABLE icu.orders (id int PRIMARY KEY)"
serve millrace server --data ./data --sql "$SQL"
sql "CREATE SOURCE shop FROM '$SHOP' FOR ALL TABLES;
CREATE MATERIALIZED VIEW spent AS SELECT c.id, c.name, sum(o.price) AS total
FROM customers c JOIN orders o ON o.customer = c.id GROUP BY c.id, c.name;"
run millrace consume spent --from-beginning --max 1 --filter ann
members --records key

list_tables() {
  sql "SHOW TABLES" | cut -d '|' -f 1
  sql "SELECT table_schema, table_name FROM information_schema.tables
WHERE table_schema IN ('public', 'icu') ORDER BY 1, 2"
}

list_tables
sql "CREATE SCHEMA icu; DROP VIEW IF EXISTS icu.wards; CREATE VIEW icu.wards AS SELECT id FROM wards WHERE id > 1"
sql "FLUSH; SELECT * FROM icu.wards"
stop

unset MILLRACE_COMPATIBILITY
serve millrace server --data ./data --sql "$SQL"
run psql -qX shop -c "UPDATE customers SET name = 'zoe' WHERE id = 7; CREATE TABLE icu.beds (id int PRIMARY KEY)"
run millrace consume spent --from-beginning --max 1 --filter zoe
members --records key
until_success millrace sql "ALTER SOURCE shop REFRESH; SELECT * FROM beds"
list_tables
sql "SELECT * FROM icu.wards"
