#!/usr/bin/env bash
# A replay of a pipeline's dead letters brings their rows to the target.
# Needs: postgres psql python3 curl redis-server
source "$(dirname "$0")/files/common.bash"

letters() { curl -sf "http://$HTTP/connectors/shop/dead-letters" | python3 -c \
  'import json, sys; print(len(json.load(sys.stdin)["dead_letters"]))'; }
configure() {
  curl -sSf -X PATCH "http://$HTTP/connectors/shop/config" -H 'Content-Type: application/json' -d "$1" >&2
}

create_orders
background redis redis-server --bind 127.0.0.1 --port "$OTHER_PORT" --save ''
serve millrace server --data ./data
run millrace replicate "$SHOP" "redis://127.0.0.1:$OTHER_PORT" --name shop
http POST /connectors/shop/replay

# A transform that fails for each row.
own=$(curl -sf "http://$HTTP/connectors/shop/config" | sed -E 's/.*"transforms": ?"([^"]*)".*/\1/')
configure '{"errors.tolerance": "all", "errors.deadletterqueue.topic.name": "dead",
  "errors.deadletterqueue.topic.replication.factor": "1", "transforms": "bad,'"$own"'",
  "transforms.bad.type": "org.apache.kafka.connect.transforms.Cast$Value", "transforms.bad.spec": "op:int32"}'
psql shop -qc "INSERT INTO orders (item) VALUES ('late')"
until_output 1 letters
psql shop -qc "INSERT INTO orders (item) VALUES ('later')"
until_output 2 letters
configure '{"transforms": "'"$own"'", "transforms.bad.type": null, "transforms.bad.spec": null}'
show redis-cli -p "$OTHER_PORT" EXISTS orders:4

http POST '/connectors/shop/replay?topic=other'
members replayed failed
http POST /connectors/shop/replay
members replayed failed
show redis-cli -p "$OTHER_PORT" EXISTS orders:4 orders:5
show letters
