#!/usr/bin/env bash
# The page start/replicate: "Try it", and the commands that manage a pipeline.
# Needs: postgres pg_dump psql python3 curl
source "$(dirname "$0")/files/common.bash"

serve millrace server --data ./data
createdb shop && createdb copy
psql shop -qc "CREATE TABLE orders (id serial PRIMARY KEY, total numeric(8,2)); INSERT INTO orders (total) VALUES (6.50)"
run millrace replicate "$SHOP" "$COPY"
show psql copy -Atc "TABLE orders"
run millrace pipeline verify shop

until_member 'state="following"' millrace pipeline status shop -o json
members name capture is_healthy lag_seconds:type warnings:type history:type tables.0.{name,topic,state}
run millrace pipeline status missing
run millrace consume shop.public.orders --wait --from-beginning --max 1
members --records key.payload value.payload.{before,after,op}

run millrace pipeline pause shop
until_member 'state="paused"' curl -sf "http://$HTTP/pipelines/shop"
psql shop -qc "INSERT INTO orders (total) VALUES (2.00)"
run millrace pipeline resume shop
until_output '2|2.00' psql copy -Atc "SELECT * FROM orders WHERE id = 2"

run millrace pipeline delete shop
show psql copy -Atc "TABLE orders ORDER BY id"
until_output 0 psql shop -Atc "SELECT count(*) FROM pg_replication_slots"
