#!/usr/bin/env bash
# The page start/cutover.
# Needs: postgres pg_dump psql python3
source "$(dirname "$0")/files/common.bash"

create_shop
psql shop -qc "CREATE VIEW large_orders AS SELECT id FROM orders WHERE price > 100"
serve millrace server --data ./data
run millrace replicate "$SHOP" "$COPY"
until_success millrace pipeline diff shop

# A difference that changes behaviour needs consent.
psql copy -qc "ALTER TABLE orders ADD CONSTRAINT positive CHECK (price > 0)"
run millrace pipeline diff shop --json
members is_equal notes:type differences.0.{kind,name,changes_behavior,detail:type,repair:exists,statement:exists}
run millrace pipeline cutover shop
run millrace pipeline cutover shop --accept public.orders.positive -o json
members is_equal report:type

# That was a rehearsal.
run millrace pipeline cutover shop --undo
psql copy -qc "ALTER TABLE orders DROP CONSTRAINT positive"
psql shop -qc "INSERT INTO orders (customer, price) VALUES (8, 300)"
until_output $'3\n4' psql copy -Atc "TABLE large_orders ORDER BY id"

run millrace pipeline cutover shop --wait 10m --reverse
show psql copy -qAtc "INSERT INTO orders (customer, price) VALUES (7, 1) RETURNING id"
until_output '5|7|1.00' psql shop -Atc "SELECT * FROM orders WHERE id = 5"
until_member 'state="paused"' millrace pipeline status shop -o json
run millrace pipeline verify shop-back
run millrace pipeline delete shop
run millrace pipeline delete shop-back
until_output 0 psql shop -Atc "SELECT count(*) FROM pg_replication_slots"
