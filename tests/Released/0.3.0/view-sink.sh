#!/usr/bin/env bash
# A view's sink has the whole GROUP BY in primary.key.fields, for a table of the user and for one that it creates.
# Needs: postgres psql
source "$(dirname "$0")/files/common.bash"

create_shop
psql -qX copy -c "CREATE TABLE existing (id int, name text, total numeric, PRIMARY KEY (id, name))"
serve millrace server --data ./data --sql "$SQL"
sql "CREATE SOURCE shop FROM '$SHOP' FOR ALL TABLES;
CREATE MATERIALIZED VIEW spent AS SELECT c.id, c.name, sum(o.price) AS total
FROM customers c JOIN orders o ON o.customer = c.id GROUP BY c.id, c.name;"
for table in existing created; do
  sql "CREATE SINK $table FROM spent WITH ('connector.class' = 'io.debezium.connector.jdbc.JdbcSinkConnector',
'connection.url' = 'jdbc:postgresql://127.0.0.1:$PGPORT/copy', 'connection.username' = 'postgres',
'collection.name.format' = '$table', 'schema.evolution' = 'basic', 'insert.mode' = 'upsert',
'primary.key.mode' = 'record_key', 'primary.key.fields' = 'id,name', 'delete.enabled' = 'true')"
done

until_rows() {
  for table in existing created; do
    until_output "$1" psql -AtX copy -c "SELECT string_agg(id || name || total::int, ' ' ORDER BY id) FROM $table"
  done
}

until_rows '7ann7 8bob120'
run psql -qX shop -c "UPDATE customers SET name = 'anna' WHERE id = 7"
until_rows '7anna7 8bob120'
run psql -qX shop -c "DELETE FROM orders WHERE customer = 8"
until_rows '7anna7'
