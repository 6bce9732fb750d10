#!/usr/bin/env bash
# The options of a source that the page sql/sources has got since 0.5.0.
# Needs: postgres psql python3
source "$(dirname "$0")/files/common.bash"

create_shop
createdb --template shop mall
serve millrace server --data ./data --sql "$SQL"

sql "CREATE SOURCE shop FROM '$SHOP' FOR ALL TABLES EXCEPT (invoices) WITH (no_topics, where = 'orders:price < 100'); FLUSH"
sql "CREATE MATERIALIZED VIEW spent AS SELECT customer, sum(price) FROM orders GROUP BY customer; TABLE spent"
show millrace consume shop.public.orders --exit
run millrace consume spent --wait --from-beginning --max 1
members --records key value
run millrace export --json
members sources.shop.{no_topics,exclude,where}
sql "ALTER SOURCE shop SET (no_topics = false)"
debezium_event shop.public.orders

sql "CREATE SOURCE mall FROM '${SHOP%shop}mall' FOR TABLES (orders AS sales) WITH (events = 'json', partitions = 2); FLUSH"
sql "SELECT count(*) FROM sales"
run millrace consume mall.public.orders --wait --from-beginning --max 1 --filter 'value.after.id == 1'
members --records key value.after
run millrace sql "SHOW SOURCES" -o json
members name kind | sort
run millrace sql "SHOW FINDINGS" -o json
members name
echo 'ALTER TABLE orders ADD note text;' | run millrace pipeline explain mall - --json
members --in costs reader step
sql "DROP SOURCE shop CASCADE; DROP SOURCE mall CASCADE"
until_output 0 psql -Atc "SELECT count(*) FROM pg_replication_slots"
topics '^(shop|mall)\.'
