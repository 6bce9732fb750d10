#!/usr/bin/env bash
# The keys of a view's Redis sink have the whole GROUP BY.
# Needs: postgres psql redis-server
source "$(dirname "$0")/files/common.bash"

redis() { redis-cli -p "$OTHER_PORT" "$@"; }
keys() { redis KEYS 'spent:*' | sort | paste -sd ' '; }

background redis redis-server --bind 127.0.0.1 --port "$OTHER_PORT" --save ''
poll redis PING
create_shop
serve millrace server --data ./data --sql "$SQL"
sql "CREATE SOURCE shop FROM '$SHOP' FOR ALL TABLES;
CREATE MATERIALIZED VIEW spent AS SELECT c.id, c.name, count(*) AS orders
FROM customers c JOIN orders o ON o.customer = c.id GROUP BY c.id, c.name;"
sql "CREATE SINK cache FROM spent WITH ('connector.class' = 'com.redis.kafka.connect.RedisSinkConnector',
'redis.uri' = 'redis://127.0.0.1:$OTHER_PORT', 'redis.type' = 'HASH', 'redis.keyspace' = 'spent:\${key.id}:\${key.name}')"

until_output 'spent:7:ann spent:8:bob' keys
run psql -qX shop -c "UPDATE customers SET name = 'anna' WHERE id = 7"
until_output 'spent:7:anna spent:8:bob' keys
run psql -qX shop -c "DELETE FROM orders WHERE customer = 8"
until_output 'spent:7:anna' keys
show redis HGET spent:7:anna orders
