# shellcheck shell=bash
# What a plain server, replicate and CREATE SOURCE do. The arguments are further options of the server.
create_shop
createdb --template shop mall

serve millrace server --data ./data "$@"
listeners
run millrace sql "SELECT 1"

run millrace replicate "$SHOP" "$COPY"
topics '^shop(\.|-journal$|-state$|-offsets$)'
debezium_event shop.public.orders
run millrace topic list -o json
members --where name=shop.public.orders partitions
slots
show psql shop -Atc "SELECT pubname FROM pg_publication"
stop

serve millrace server --data ./data --sql "$SQL" "$@"
listeners
sql "CREATE SOURCE mall FROM '${SHOP%shop}mall' FOR ALL TABLES; FLUSH"
topics '^mall\.'
debezium_event mall.public.orders
slots mall
run millrace connector list -o json
members name type | sort

# These statements need the tables' topics.
sql "CREATE STREAM clicks (customer int);
CREATE MATERIALIZED VIEW clickers AS SELECT name FROM clicks JOIN customers ON id = customer;
INSERT INTO clicks VALUES (7); FLUSH; TABLE clickers"
sql "SELECT id, _partition FROM orders ORDER BY id"

# A renamed table gets the topic of its new name.
psql shop -qc "ALTER TABLE invoices RENAME TO bills; INSERT INTO bills VALUES (2)"
run millrace consume shop.public.bills --wait --from-beginning --max 1 --filter 'value.after.id == 2'
members --records value.payload.after

run millrace export --json
members pipelines.shop.{source:type,no_topics:exists,events:exists} sources.mall.{no_topics,events,native_semantics}:exists
