#!/usr/bin/env bash
# The README's first steps. The playground's application writes at random, so few rows are results.
# Needs: initdb pg_dump psql python3
source "$(dirname "$0")/files/common.bash"

unset MILLRACE_LISTENERS MILLRACE_HTTP_LISTENERS PGHOST PGUSER
export XDG_STATE_HOME=$PWD/state # the playground ends when this folder is deleted, also after a failure

run ./millrace playground --ports "$KAFKA_PORT,$HTTP_PORT,$SQL_PORT,$OTHER_PORT"
SHOP=postgresql://shop:millrace@127.0.0.1:$OTHER_PORT/shop
COPY=postgresql://shop:millrace@127.0.0.1:$OTHER_PORT/copy

run ./millrace replicate "$SHOP" "$COPY"
run ./millrace pipeline verify shop
run ./millrace consume shop.public.products --wait --from-beginning --max 1 --decode
grep -o '= id=' "$OUTPUT"

run ./millrace sql "CREATE SOURCE shop FROM '$SHOP' FOR ALL TABLES"
run ./millrace sql "CREATE MATERIALIZED VIEW sales AS SELECT status, count(*), sum(total) FROM orders GROUP BY status"
run ./millrace sql "SELECT * FROM sales"

run ./millrace playground app stop
sales=$(psql -AtX "$SHOP" -c "SELECT status, count(*), sum(total) FROM orders GROUP BY status ORDER BY 1")
poll prints "$sales" psql -AtXh 127.0.0.1 -p "$SQL_PORT" millrace -c "SELECT status, count, sum FROM sales ORDER BY 1"
echo "the view equals the query"
run ./millrace pipeline cutover shop
run ./millrace playground app copy

run ./millrace sql "DROP SOURCE shop CASCADE"
run ./millrace pipeline delete shop
until_output 0 psql "$SHOP" -Atc "SELECT count(*) FROM pg_replication_slots"
run ./millrace playground stop
