#!/usr/bin/env bash
# A pipeline on a server that has only one free replication slot: the first copy, a new table, resync and cutover.
# Needs: postgres pg_dump psql python3 curl
source "$(dirname "$0")/files/common.bash"

serve millrace server --data ./data
create_orders
psql shop -qc "SELECT count(pg_create_physical_replication_slot('other' || n))
  FROM generate_series(2, current_setting('max_replication_slots')::int) n" >&2

run millrace replicate "$SHOP" "$COPY" --name shop
show psql copy -Atc "SELECT id, item FROM orders ORDER BY id"
run millrace consume shop.public.orders --wait --from-beginning --max 3
members --records value.payload.{after.item,op}

psql shop -qc "CREATE TABLE later (id int PRIMARY KEY); INSERT INTO later VALUES (7)"
until_output 7 psql copy -Atc "TABLE later"

psql copy -qc "DELETE FROM orders WHERE id = 2"
run millrace pipeline resync shop
until_output jam psql copy -Atc "SELECT item FROM orders WHERE id = 2"
until_success millrace pipeline cutover shop
