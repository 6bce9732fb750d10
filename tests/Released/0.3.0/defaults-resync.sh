#!/usr/bin/env bash
# A resync leaves a row that only the target has, but not one that the source deletes. A repair removes it.
# Needs: postgres psql python3 curl
export MILLRACE_COMPATIBILITY=0.3
source "$(dirname "$0")/files/common.bash"

rows() { psql copy -Atc "SELECT string_agg(id || item, ' ' ORDER BY id) FROM orders"; }

create_orders
serve millrace server --data ./data
run millrace replicate "$SHOP" "$COPY" --name shop

run millrace pipeline pause shop
psql copy -qc "INSERT INTO orders VALUES (9, 'mine'); UPDATE orders SET item = 'old' WHERE id = 3"
psql shop -qc "DELETE FROM orders WHERE id = 1"
run millrace pipeline resync shop
run millrace pipeline resume shop
until_output '2jam 3egg 9mine' rows

until_success millrace pipeline verify shop --repair
show rows
