#!/usr/bin/env bash
# The pages start/service, operate/streams and reference/events.
# Needs: postgres pg_dump psql python3 curl
source "$(dirname "$0")/files/common.bash"

createdb shop
psql -q shop -c "CREATE TABLE orders (id int PRIMARY KEY, total numeric(8,2)); INSERT INTO orders VALUES (1, 6.50)"
serve millrace server --data ./data
run millrace stream "$SHOP" --dry-run
slots
run millrace stream "$SHOP"
slots
topics '^shop\.'
until_member 'state="following"' millrace pipeline status shop -o json
members target capture events migrations_topic tables.0.{name,topic}

psql -q shop -c "INSERT INTO orders VALUES (7, 19.90); DELETE FROM orders WHERE id = 1"
psql -q shop > /dev/null <<'SQL'
BEGIN;
SELECT pg_logical_emit_message(true, 'millrace.context',
  '{"user": "ann", "traceparent": "00-0123456789abcdef0123456789abcdef-0123456789abcdef-01"}');
UPDATE orders SET total = 24.90 WHERE id = 7;
COMMIT;
SQL
run millrace pipeline wait shop
run millrace consume shop.public.orders --group billing --from beginning --exit
members --records key value.{op,before,after}
run millrace consume shop.public.orders --exit --filter 24.90 -o json
members --in headers --where key=traceparent value
members --in headers --where key=millrace-context value
run millrace pipeline wait shop --for group:billing
run millrace trace orders 7 --json
members changes.1.{operation,traceparent}
members --in readers kind name state

psql -q shop -c "INSERT INTO orders VALUES (8, 3.20)"
run millrace pipeline wait shop
run millrace pipeline wait shop --for group:billing --timeout 1s
run millrace trace orders 8 --json
members --in readers kind name state
run millrace pipeline verify shop -o json
members is_equal

run millrace pipeline types shop --language json-schema
members '$schema:type'
run millrace pipeline types shop orders --language csharp
grep -oE '\bOrders(Event|Row|Key)\b' "$OUTPUT" | sort -u
http GET '/pipelines/shop/types?table=*&language=typescript'
members language text:type

# A renamed table keeps its topic, and the migration has a record.
psql -q shop -c "ALTER TABLE orders RENAME TO sales; INSERT INTO sales VALUES (9, 0)"
run millrace consume shop.public.orders --wait --from-beginning --max 1 --filter 'value.after.id == 9'
members --records value.{after,source.table}
run millrace consume shop.migrations --wait --from-beginning --max 1 --filter rename -f '%s\n'
members type table topic before.table after.{key,columns.1.name,columns.1.nullable}

run millrace pipeline delete shop
topics '^shop\.'
until_output 0 psql shop -Atc "SELECT count(*) FROM pg_replication_slots"
