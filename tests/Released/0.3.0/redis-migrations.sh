#!/usr/bin/env bash
# Migrations leave the application's keys, a dropped table and an archive's rows in Redis.
# Needs: postgres psql curl redis-server
export AWS_EC2_METADATA_DISABLED=true
source "$(dirname "$0")/files/common.bash"

redis() { redis-cli -p "$OTHER_PORT" "$@"; }

background redis redis-server --bind 127.0.0.1 --port "$OTHER_PORT" --save ''
poll redis PING
create_orders
psql -q shop -c "CREATE TABLE old (id int PRIMARY KEY); INSERT INTO old VALUES (1)"
serve millrace server --data ./data
run millrace replicate "$SHOP" "redis://127.0.0.1:$OTHER_PORT" --name shop
show redis SET orders:count 3
show redis HSET orders:1:views n 7

# The first row may arrive with a copy, so only the second shows that the migration has ended.
last=3
migrate() {
  run psql shop -c "$1"
  for _ in 1 2; do
    psql -q shop -c "INSERT INTO orders DEFAULT VALUES"
    until_output 1 redis EXISTS "orders:$((++last))"
  done
}

migrate "ALTER TABLE orders RENAME item TO name"
show redis EXISTS orders:count orders:1:views
migrate "ALTER TABLE orders DROP note; DROP TABLE old"

http PATCH /connectors/shop-source/config '{"skipped.operations": "d"}'
migrate "ALTER TABLE orders ADD more int"
migrate "DELETE FROM orders WHERE id = 1; ALTER TABLE orders ADD u uuid DEFAULT gen_random_uuid()"
show redis EXISTS orders:1 old:1
stop
