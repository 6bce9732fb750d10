#!/usr/bin/env bash
# The README's first steps, and the defaults of the playground's server. Few of the random rows are results.
# Needs: initdb pg_dump psql python3 curl
source "$(dirname "$0")/files/common.bash"

unset MILLRACE_LISTENERS MILLRACE_HTTP_LISTENERS PGHOST PGUSER
export XDG_STATE_HOME=$PWD/state # the playground ends when this folder is deleted, also after a failure

has_sales() { [[ $(curl -sf "http://$HTTP/views/sales/rows") ]]; }

run ./millrace playground --ports "$KAFKA_PORT,$HTTP_PORT,$SQL_PORT,$OTHER_PORT"
SHOP=postgresql://shop:millrace@127.0.0.1:$OTHER_PORT/shop
COPY=postgresql://shop:millrace@127.0.0.1:$OTHER_PORT/copy
run ./millrace replicate "$SHOP" "$COPY"
run ./millrace pipeline verify shop
topics '^shop\.public\.'
run ./millrace consume shop.public.products --wait --from-beginning --max 1
members --records key.payload.id:type value.schema.name value.payload.op

run ./millrace sql "CREATE SOURCE shop FROM '$SHOP' FOR ALL TABLES"
run ./millrace sql "CREATE MATERIALIZED VIEW sales AS SELECT status, count(*), sum(total) FROM orders GROUP BY status"
show psql "$SHOP" -Atc "SELECT slot_name FROM pg_replication_slots WHERE NOT temporary"
poll has_sales
http GET /views/sales/rows
members {status,count,sum}:type | sort -u

run ./millrace playground app stop
run ./millrace pipeline cutover shop
run ./millrace playground app copy
run ./millrace sql "DROP SOURCE shop CASCADE"
run ./millrace pipeline delete shop
until_output 0 psql "$SHOP" -Atc "SELECT count(*) FROM pg_replication_slots"
run ./millrace playground stop
