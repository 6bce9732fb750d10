#!/usr/bin/env bash
# The page cdc/snapshots.
# Needs: postgres psql python3 curl
source "$(dirname "$0")/files/common.bash"

# Waits for the topic's first COUNT records, and prints the last three: one snapshot of the table.
last_snapshot() {
  run millrace consume shop.public.orders --wait --from-beginning --max "$1"
  members --records key.payload value.payload.{op,source.snapshot} | tail -n 3
}

create_shop
shop_properties
serve millrace server --data ./data --connector shop.properties
last_snapshot 3

run millrace cdc snapshot shop public.orders
last_snapshot 6
run millrace cdc snapshot shop public.orders --filter "id < 1000"
last_snapshot 9
http POST /connectors/shop/signals '{"type": "execute-snapshot", "data": {"data-collections": ["public.orders"]}}'
last_snapshot 12
run millrace cdc pause shop
run millrace cdc resume shop
run millrace cdc stop shop

run millrace cdc add shop public.invoices
run millrace consume shop.public.invoices --wait --from-beginning --max 1
members --records key.payload value.payload.{op,after}
run millrace cdc verify shop.properties --table public.orders
