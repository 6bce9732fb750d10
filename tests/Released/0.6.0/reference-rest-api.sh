#!/usr/bin/env bash
# The routes and members of the page reference/rest-api that are new since 0.5.0 and have no other script.
# Needs: postgres pg_dump psql python3 curl
source "$(dirname "$0")/files/common.bash"

create_shop
createdb --template shop mall
serve millrace server --data ./data
run curl -sf -o /dev/null -D - "http://$HTTP/pipelines"
tr -d '\r' < "$OUTPUT" | grep -i '^Millrace-Compatibility:'
http GET /findings
members name

http POST /pipelines '{"source": "'"$SHOP"'", "target": "'"$COPY"'"}'
members name shared_capture
http GET '/pipelines/shop?wait=true'
members is_healthy findings:type tables.0.{equal_at,not_compared}:exists
debezium_event shop.public.orders
http GET /connectors/shop/status
members is_healthy failure findings:type sink:type
http GET '/connectors/shop/dead-letters?max=100'

http POST /pipelines '{"source": "'"${SHOP%shop}mall"'", "target": "topics", "events": "json"}'
http GET '/pipelines/mall?wait=true'
members target events migrations_topic
plain_event mall.public.orders
http POST /pipelines/mall/verify
members is_equal
http DELETE /pipelines/mall

http POST /pipelines '{"source": "'"${SHOP%shop}missing"'", "target": "'"$COPY"'"}'
members error_code code
http DELETE /pipelines/shop
