#!/usr/bin/env bash
# The defaults of replicate with --data, and of a server that opens its directory later.
# Needs: postgres pg_dump psql python3 curl
source "$(dirname "$0")/files/common.bash"

create_shop
createdb --template shop mall
embedded() { env -u MILLRACE_LISTENERS -u MILLRACE_HTTP_LISTENERS -u MILLRACE_HTTP_URL millrace "$@" --data ./data; }

background replicate env -u MILLRACE_LISTENERS -u MILLRACE_HTTP_LISTENERS -u MILLRACE_HTTP_URL \
  millrace replicate "$SHOP" "$COPY" --data ./data
until_output 3 psql copy -Atc "SELECT count(*) FROM orders"
until_success embedded pipeline wait shop
until_member 'state="following"' embedded pipeline status shop -o json
members capture tables.2.topic
run embedded pipeline verify shop
stop "$STARTED"
run embedded pipeline status shop -o json
members state is_healthy
run embedded pipeline list -o json
members name state

serve millrace server --data ./data
listeners
debezium_event shop.public.orders
createdb mall_copy
run millrace replicate "${SHOP%shop}mall" "${SHOP%shop}mall_copy"
debezium_event mall.public.orders
