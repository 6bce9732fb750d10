#!/usr/bin/env bash
# The page operate/trace, and its routes.
# Needs: postgres pg_dump psql python3 curl
source "$(dirname "$0")/files/common.bash"

createdb shop && createdb copy
psql -q shop -c "CREATE TABLE invoices (id int PRIMARY KEY, total numeric(8,2)); INSERT INTO invoices VALUES (7, 6.50)"
serve millrace server --data ./data
run millrace replicate "$SHOP" "$COPY" --tables invoices
psql -q shop -c "UPDATE invoices SET total = 7.25 WHERE id = 7"
run millrace pipeline wait shop --json
members pipeline state
members --in readers kind name state reason
run millrace trace invoices 7 --json
members table key capture captured_until:type searched.0.{topic,offsets,is_whole,since}:exists
members --in changes operation row partition {time,position,offset}:type traceparent
members --in readers kind name state reason
run millrace trace public.invoices id=7 --depth 1000
run millrace trace invoices 8
run millrace trace missing 7

run millrace pipeline pause shop
until_member 'state="paused"' curl -sf "http://$HTTP/pipelines/shop"
psql -q shop -c "UPDATE invoices SET total = 8.75 WHERE id = 7"
run millrace pipeline wait shop --for topics
run millrace pipeline wait shop --for topic:shop.public.invoices
run millrace pipeline wait shop --for view:missing
run millrace pipeline wait shop --timeout 1s
run millrace trace invoices 7
http GET '/trace?table=invoices&key=7'
members --in readers kind name state
http GET '/pipelines/shop/wait?for=target&timeout_ms=1000'
members state

run millrace pipeline resume shop
run millrace pipeline wait shop --for target --timeout 5m
show psql copy -Atc "SELECT total FROM invoices WHERE id = 7"
