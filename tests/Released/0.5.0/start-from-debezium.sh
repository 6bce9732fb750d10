#!/usr/bin/env bash
# The page start/from-debezium.
# Needs: postgres psql python3
source "$(dirname "$0")/files/common.bash"

# A server takes the place of the Kafka cluster. Debezium has read one order and left its slot.
serve ./millrace server --data ./kafka
createdb shop
psql -q shop >&2 <<'SQL'
CREATE TABLE orders (id int PRIMARY KEY, item text);
INSERT INTO orders VALUES (1, 'tea');
CREATE PUBLICATION dbz_publication FOR TABLE orders;
SELECT pg_create_logical_replication_slot('debezium', 'pgoutput');
INSERT INTO orders VALUES (2, 'milk');
SQL

sed "s/5432/$PGPORT/" > shop.json <<'EOF'
{
  "name": "shop",
  "connector.class": "io.debezium.connector.postgresql.PostgresConnector",
  "plugin.name": "pgoutput",
  "topic.prefix": "shop",
  "database.hostname": "127.0.0.1",
  "database.port": "5432",
  "database.user": "postgres",
  "database.password": "secret",
  "database.dbname": "shop",
  "table.include.list": "public\\.orders",
  "slot.name": "debezium",
  "publication.name": "dbz_publication",
  "key.converter": "org.apache.kafka.connect.json.JsonConverter",
  "value.converter": "org.apache.kafka.connect.json.JsonConverter",
  "value.converter.schemas.enable": "false"
}
EOF
run ./millrace cdc preflight shop.json --bootstrap.servers "$KAFKA" --snapshot.mode no_data
background shop ./millrace cdc postgres --properties shop.json --bootstrap.servers "$KAFKA" --snapshot.mode no_data
until_success ./millrace consume shop.public.orders --from-beginning --max 1
members --records key.payload key.schema.name value.{before,after,op}
stop "$STARTED"
