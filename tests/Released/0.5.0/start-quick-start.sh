#!/usr/bin/env bash
# The page start/quick-start.
# Needs: postgres psql python3
source "$(dirname "$0")/files/common.bash"

export PGPASSWORD=secret
psql -qc "CREATE DATABASE shop"
psql -q shop <<'SQL'
CREATE TABLE orders (id int PRIMARY KEY, item text NOT NULL, price numeric(8, 2) NOT NULL);
INSERT INTO orders VALUES (1, 'tea', 4.50);
SQL
cat > shop.properties <<EOF
name=shop
topic.prefix=shop
database.hostname=127.0.0.1
database.port=$PGPORT
database.user=postgres
database.password=secret
database.dbname=shop
table.include.list=public.orders
slot.name=shop
publication.name=shop
decimal.handling.mode=string
key.converter.schemas.enable=false
value.converter.schemas.enable=false
EOF
serve ./millrace server --data ./data --connector shop.properties

run ./millrace consume shop.public.orders --wait --from-beginning --max 1
members --records key value.{before,after,op,ts_ms:type} value.source.{connector,name,db,schema,table,lsn:type}
psql -qc "UPDATE orders SET price = 4.80 WHERE id = 1" shop
run ./millrace consume shop.public.orders --from-beginning --max 2
members --records key value.{before,after,op}
run ./millrace cdc status

stop
until_success psql -qAtc "SELECT pg_drop_replication_slot('shop')" shop
