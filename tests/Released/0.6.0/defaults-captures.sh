#!/usr/bin/env bash
# Which readers share a capture and its slot: the pages operate/streams and sql/sources.
# Needs: postgres pg_dump psql python3 curl
source "$(dirname "$0")/files/common.bash"

create_shop
for name in mall store market; do createdb --template shop $name; createdb ${name}_copy; done
URL=${SHOP%/shop}
serve millrace server --data ./data --sql "$SQL"

# A source and a second pipeline share a pipeline's capture, which outlives that pipeline.
createdb second
run millrace replicate "$SHOP" "$COPY"
sql "CREATE SOURCE reports FROM '$SHOP' FOR ALL TABLES; FLUSH"
run millrace replicate "$SHOP" "$URL/second" --name second -o json
members shared_capture
slots
topics '^(shop|reports|second)\.'
run millrace pipeline delete shop
psql shop -qc "INSERT INTO invoices VALUES (2)"
sql "FLUSH; SELECT count(*) FROM invoices"
run millrace pipeline delete second
slots
sql "DROP SOURCE reports CASCADE"
until_output 0 psql -Atc "SELECT count(*) FROM pg_replication_slots"

# A pipeline shares a source's capture.
sql "CREATE SOURCE mall FROM '$URL/mall' FOR ALL TABLES; FLUSH"
run millrace replicate "$URL/mall" "$URL/mall_copy" --name mall_copy -o json
members shared_capture
slots mall
topics '^mall.*\.'
sql "DROP SOURCE mall CASCADE"

# A pipeline shares a stream's capture. A source does so only if it asks for the same events.
run millrace stream "$URL/store"
run millrace replicate "$URL/store" "$URL/store_copy" --name store_copy -o json
members shared_capture
sql "CREATE SOURCE same FROM '$URL/store' FOR ALL TABLES WITH (events = 'json'); FLUSH; DROP SOURCE same CASCADE"
slots store
sql "CREATE SOURCE own FROM '$URL/store' FOR ALL TABLES; FLUSH"
slots store
plain_event store.public.orders
debezium_event own.public.orders

# A stream with a name of its own has topics with that name, and those of the pipeline keep their format.
run millrace replicate "$URL/market" "$URL/market_copy"
run millrace stream "$URL/market" --name events
plain_event events.public.orders
debezium_event market.public.orders
