#!/usr/bin/env bash
# The page reference/events: each format of --events, and the plain values.
# Needs: postgres psql python3
source "$(dirname "$0")/files/common.bash"

createdb shop
psql -q shop <<'SQL'
CREATE TABLE orders (id int PRIMARY KEY, big bigint, price numeric(8,2), ratio float8, day date, at timestamptz,
  local timestamp, wait interval, doc jsonb, seal bytea, tags text[]);
INSERT INTO orders VALUES (1, 9007199254740993, 0, 'NaN', '2026-03-01', '2026-03-01 08:00Z', '2026-03-01 10:00:00.000001',
  '1 month 2 days 3 hours', '{"gift": true}', '\x00ff', '{a,NULL}');
SQL
serve millrace server --data ./data

run millrace stream "$SHOP" --name plain --partitions 3
plain_event plain.public.orders
run millrace topic list -o json
members --where name=plain.public.orders partitions
run millrace stream "$SHOP" --name connect --events debezium
debezium_event connect.public.orders
run millrace stream "$SHOP" --name cloud --events cloudevents
run millrace consume cloud.public.orders --wait --from-beginning --max 1
members --records key value.{specversion,iodebeziumop,id:type,data.before,data.after.price}
for format in avro protobuf; do
  run millrace stream "$SHOP" --name $format --events $format
  run millrace consume $format.public.orders --wait --from-beginning --max 1
  members --records key value.{op,after.id}
done
