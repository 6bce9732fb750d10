#!/usr/bin/env bash
# A target whose source skips deletes, or has a snapshot override, keeps its rows in a migration and in a resync.
# Needs: postgres psql python3 curl
source "$(dirname "$0")/files/common.bash"

rows() { psql copy -Atc "SELECT string_agg(id || item, ' ' ORDER BY id) FROM orders"; }

create_orders
serve millrace server --data ./data
run millrace replicate "$SHOP" "$COPY" --name shop

http PATCH /connectors/shop-source/config '{"skipped.operations": "d"}'
psql shop -qc "DELETE FROM orders WHERE id = 1" -c "INSERT INTO orders (item) VALUES ('ham')"
until_output '1tea 2jam 3egg 4ham' rows
psql shop -qc "ALTER TABLE orders ADD u uuid DEFAULT gen_random_uuid()" -c "INSERT INTO orders (item) VALUES ('oil')"
filled="SELECT u FROM orders WHERE id = 2"
poll prints "$(psql shop -Atc "$filled")" psql copy -Atc "$filled"
show rows
psql copy -qc "UPDATE orders SET item = 'old' WHERE id = 3"
run millrace pipeline resync shop
until_output '1tea 2jam 3egg 4ham 5oil' rows

http PATCH /connectors/shop-source/config '{"skipped.operations": "none",
  "snapshot.select.statement.overrides": "public.orders",
  "snapshot.select.statement.overrides.public.orders": "SELECT * FROM orders WHERE id > 2"}'
psql shop -qc "DELETE FROM orders WHERE id = 5"
until_output '1tea 2jam 3egg 4ham' rows
psql copy -qc "UPDATE orders SET item = 'old' WHERE id = 3"
run millrace pipeline resync shop
until_output '1tea 2jam 3egg 4ham' rows
