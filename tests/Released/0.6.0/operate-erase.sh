#!/usr/bin/env bash
# The page operate/erase, and its route. The server's shorter delays only save time.
# Needs: postgres psql python3 curl
source "$(dirname "$0")/files/common.bash"

names() {
  run millrace consume shop.public.patients --exit
  grep -o '"name":"[A-Z][^"]*"' "$OUTPUT"
}

createdb shop
psql -q shop -c "CREATE TABLE patients (id int PRIMARY KEY, name text); INSERT INTO patients VALUES (4711, 'Ann Lind'), (4712, 'Bob Moss')"
serve millrace server --data ./data --set log.cleaner.backoff.ms=200 --set log.segment.delete.delay.ms=200
run millrace stream "$SHOP" --tables patients
run millrace erase patients 4711
run millrace erase patients 1
psql -q shop -c "DELETE FROM patients WHERE id = 4711"
run millrace pipeline wait shop

run millrace erase patients 4711 -o json
members --in places --where name=shop.public.patients kind state detail:type due_at:exists | grep topic
members --in places --where name=shop-journal kind state
echo 4711 > requests.txt
run millrace erase patients --keys requests.txt
http POST /erasures '{"table": "patients", "keys": [["4711"]]}'
members --in places --where name=shop.public.patients kind state | grep topic
names

# The journal's turn can take longer than a test may be silent, so the exit code is no result.
announce millrace erase patients 4711 --execute --timeout 1s
capture millrace erase patients 4711 --execute --timeout 1s
((CODE == 0 || CODE == 7))
is_erased() { succeeds millrace consume shop.public.patients --exit && ! grep -q 'Ann Lind' "$OUTPUT"; }
poll is_erased
names
until_success millrace pipeline status shop
