#!/usr/bin/env bash
# The page sinks/webhooks, and its routes.
# Needs: postgres psql python3 curl
source "$(dirname "$0")/files/common.bash"

events() {
  cat receiver.out > "$OUTPUT"
  members type table op key data {timestamp,version}:type is_signed
}

receive() {
  python3 -IS "$OWN_FILES/receiver.py" "$OTHER_PORT" secret > receiver.out 2>> receiver.log &
  RECEIVER=$!
  poll curl -sf -X OPTIONS "http://127.0.0.1:$OTHER_PORT/"
}

createdb shop
psql -q shop -c "CREATE TABLE invoices (id int PRIMARY KEY, total numeric(8,2)); INSERT INTO invoices VALUES (1, 6.50)"
printf 0123456789abcdef0123456789abcdef | base64 > secret
receive
serve millrace server --data ./data --sql "$SQL"
run millrace replicate "$SHOP" "http://127.0.0.1:$OTHER_PORT/hook" --tables invoices --target-password-file secret
psql -q shop -c "UPDATE invoices SET total = 7.50 WHERE id = 1" -c "DELETE FROM invoices"
run millrace pipeline wait shop
events
topics '^shop\.public\.'

kill "$RECEIVER"
wait "$RECEIVER" || true
psql -q shop -c "INSERT INTO invoices VALUES (2, 19.90)"
run millrace pipeline wait shop --timeout 2s
poll has_member key:exists millrace connector deliveries shop -o json
run millrace connector deliveries shop -o json
members id:type key attempts:type
http GET /connectors/shop/deliveries
receive
run millrace connector retry shop
run millrace pipeline wait shop
events
run millrace pipeline delete shop

# A view's sink.
sql "CREATE SOURCE books FROM '$SHOP' FOR ALL TABLES;
CREATE MATERIALIZED VIEW owed AS SELECT id, total FROM invoices;
CREATE SINK sms FROM owed WITH (http.api.url = 'http://127.0.0.1:$OTHER_PORT/sms', webhook.secret = '$(< secret)')"
poll grep -q owed receiver.out
events | grep owed
