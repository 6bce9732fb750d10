#!/usr/bin/env bash
# A pipeline's sink has a consumer group, its offsets can be reset, and a resync refills a plain sink of its topics.
# Needs: postgres psql python3 curl
source "$(dirname "$0")/files/common.bash"

# Prints whether the metrics show a lag in a table's topic.
lag_of() {
  curl -sf "http://$HTTP/metrics" | grep '^kafka_consumergroup_lag{consumergroup="connect-shop"' |
    grep -F "topic=\"shop.public.$1\"" | sed -E 's/.* 0$/none/; s/.* [0-9]+$/some/'
}

create_orders
psql shop -qc "CREATE TABLE quiet (id int PRIMARY KEY); INSERT INTO quiet VALUES (1)"
serve millrace server --data ./data
run millrace replicate "$SHOP" "$COPY" --name shop
run millrace pipeline pause shop
psql shop -qc "INSERT INTO orders (item) SELECT 'p' FROM generate_series(1, 5)"
until_output some lag_of orders
until_output none lag_of quiet
run millrace group lag connect-shop -o json
members group topic | sort
run millrace pipeline resume shop
until_output none lag_of orders
show psql copy -Atc "SELECT count(*) FROM orders"

http DELETE /connectors/shop/offsets
http PUT /connectors/shop/stop
psql copy -qc "TRUNCATE orders, quiet"
http DELETE /connectors/shop/offsets
http PUT /connectors/shop/resume
until_output 8 psql copy -Atc "SELECT count(*) FROM orders"

createuser loader
createdb -O loader plain
printf '%s\n' name=plain connector.class=io.debezium.connector.jdbc.JdbcSinkConnector topics=shop.public.orders \
  "connection.url=jdbc:postgresql://127.0.0.1:$PGPORT/plain" connection.username=loader insert.mode=upsert \
  primary.key.mode=record_key delete.enabled=true schema.evolution=basic > plain.properties
run millrace connector create plain.properties
psql shop -qc "DELETE FROM orders WHERE id > 3"
ITEMS="SELECT string_agg(item, ' ' ORDER BY id) FROM shop_public_orders"
until_output 'tea jam egg' psql plain -Atc "$ITEMS"

# The user's own rows stay, also under a key that the source has deleted.
psql plain -qc "TRUNCATE shop_public_orders; INSERT INTO shop_public_orders VALUES (2, 'x'), (4, 'own'), (99, 'own')"
run millrace pipeline resync shop
until_output 'tea jam egg own own' psql plain -Atc "$ITEMS"

http PUT /connectors/plain/stop
psql plain -qc "DROP TABLE shop_public_orders"
run millrace pipeline resync shop --tables orders
http PUT /connectors/plain/resume
until_output 'tea jam egg' psql plain -Atc "$ITEMS"
