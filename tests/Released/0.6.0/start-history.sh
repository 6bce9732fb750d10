#!/usr/bin/env bash
# The page start/history.
# Needs: postgres pg_dump psql python3 curl
source "$(dirname "$0")/files/common.bash"

create_shop
psql -q shop -c "CREATE TABLE prices (id int PRIMARY KEY, price numeric(8,2)); INSERT INTO prices VALUES (1, 4.50), (2, 1.20)"
serve millrace server --data ./data
run millrace replicate "$SHOP" "$COPY" --tables prices,customers --mode prices=history,customers=soft-delete
psql -q shop -c "UPDATE prices SET price = 4.80 WHERE id = 1; DELETE FROM prices WHERE id = 2; DELETE FROM customers WHERE id = 8"
run millrace pipeline wait shop
show psql copy -Atc "SELECT id, price, _current, _deleted, _uncertain, _valid_to = '2200-01-01Z', _valid_from < _valid_to FROM prices ORDER BY id, _valid_to"
show psql copy -Atc "SELECT id, name, _deleted, _uncertain, _changed_at IS NULL FROM customers ORDER BY id"
run millrace pipeline verify shop

psql -q shop -c "ALTER TABLE prices ALTER price TYPE int; INSERT INTO prices VALUES (3, 2)"
until_member 'state="failed"' curl -sf "http://$HTTP/pipelines/shop"
run millrace pipeline wait shop
psql -q copy -c "ALTER TABLE prices RENAME TO earlier_prices"
run millrace pipeline resume shop
until_success millrace pipeline wait shop
show psql copy -Atc "SELECT id, price FROM prices ORDER BY id"
