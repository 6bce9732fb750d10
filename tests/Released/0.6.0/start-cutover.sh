#!/usr/bin/env bash
# The page start/cutover: differences, a rehearsal, and the way back.
# Needs: postgres pg_dump psql python3 curl
source "$(dirname "$0")/files/common.bash"

create_shop
serve millrace server --data ./data
run millrace replicate "$SHOP" "$COPY"
psql copy -qc "ALTER TABLE orders ADD CONSTRAINT small CHECK (price < 1000)"
run millrace pipeline diff shop -o json
members is_equal
members --in differences kind name changes_behavior {detail,repair,statement}:exists
run millrace pipeline cutover shop
run millrace pipeline cutover shop --accept public.orders.small
run millrace pipeline cutover shop --undo
psql copy -qc "ALTER TABLE orders DROP CONSTRAINT small"

run millrace pipeline cutover shop --wait 10m --reverse
psql copy -qc "INSERT INTO orders (customer, price) VALUES (8, 1)"
until_success millrace pipeline wait shop-back
show psql shop -Atc "SELECT count(*) FROM orders"
poll has_member 'state="following"' curl -sf "http://$HTTP/pipelines/shop-back"
run millrace pipeline list -o json
members name state | sort
run millrace pipeline delete shop-back
run millrace pipeline delete shop
until_output 0 psql -Atc "SELECT count(*) FROM pg_replication_slots"
