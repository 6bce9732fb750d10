#!/usr/bin/env bash
# A copy that ends without a cutover, and then gets its triggers from pg_dump.
# Needs: postgres pg_dump psql curl
source "$(dirname "$0")/files/common.bash"
source "$(dirname "$0")/files/triggers.bash"

create_stamped_orders
serve millrace server --data ./data
run millrace replicate "$SHOP" "$COPY"
until_success millrace pipeline verify shop
http DELETE /pipelines/shop
pg_dump -s -O "$SHOP" | psql -q "$COPY" >&2
show psql "$COPY" -qAtc "UPDATE orders SET item = 'x' WHERE id = 1 RETURNING note"
