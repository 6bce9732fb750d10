#!/usr/bin/env bash
# What a file without options creates, and the keys of streams and sources: the page operate/file.
# Needs: postgres pg_dump psql python3 curl
source "$(dirname "$0")/files/common.bash"

create_shop
for name in mall store; do createdb --template shop $name; done
URL=${SHOP%/shop}
serve millrace server --data ./data --sql "$SQL"
cat > millrace.yaml <<YAML
pipelines:
  copy:
    source: $SHOP
    target: $COPY
  events:
    source: $URL/mall
    target: topics
    events: json
    partitions: 2
sources:
  store:
    source: $URL/store
views:
  - CREATE MATERIALIZED VIEW sold AS SELECT count(*) FROM orders
YAML
run millrace plan millrace.yaml --json
members --in steps action kind name | sort
run millrace apply millrace.yaml
run millrace pipeline wait copy
debezium_event copy.public.orders
debezium_event store.public.orders
run millrace consume events.public.orders --wait --from-beginning --max 1 --filter 'value.after.id == 1'
members --records key value.after
sql "TABLE sold"
run millrace plan millrace.yaml --check
run millrace export
cp "$OUTPUT" now.yaml
run millrace plan now.yaml --check
run millrace export --json
members pipelines.events.{target,events,partitions} views

printf 'pipelines: {}\nsources: {}\nviews: []\n' > empty.yaml
run millrace apply empty.yaml --delete --json
members --in steps action kind name | grep name= | sort
until_output 0 psql -Atc "SELECT count(*) FROM pg_replication_slots"
