#!/usr/bin/env bash
# The source is written between a rehearsal and the real cutover.
# Needs: postgres pg_dump psql
source "$(dirname "$0")/files/common.bash"
source "$(dirname "$0")/files/triggers.bash"

create_stamped_orders
serve millrace server --data ./data
run millrace replicate "$SHOP" "$COPY"
run millrace pipeline cutover shop
psql shop -qc "INSERT INTO orders (item) VALUES ('late')"
run millrace pipeline cutover shop
show psql copy -Atc "TABLE orders ORDER BY id"
