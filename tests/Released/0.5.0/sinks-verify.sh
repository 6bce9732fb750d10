#!/usr/bin/env bash
# The page sinks/verify, with the sink of sinks/jdbc.
# Needs: postgres psql python3 curl
source "$(dirname "$0")/files/common.bash"

create_shop
createdb analytics
createuser --superuser loader
shop_properties event.profile=exact table.include.list=public.orders,public.customers
sed "s/localhost:5432/127.0.0.1:$PGPORT/" > analytics.properties <<'EOF'
name=analytics
connector.class=io.debezium.connector.jdbc.JdbcSinkConnector
topics=shop.public.orders,shop.public.customers
connection.url=jdbc:postgresql://localhost:5432/analytics
connection.username=loader
connection.password=${env:LOADER_PASSWORD}
insert.mode=upsert
primary.key.mode=record_key
delete.enabled=true
truncate.enabled=true
schema.evolution=basic
EOF
export LOADER_PASSWORD=secret
serve millrace server --data ./data --connector shop.properties \
  --set config.providers.env.param.allowlist.pattern=LOADER_PASSWORD
poll millrace topic describe shop.public.orders
poll millrace topic describe shop.public.customers

run millrace connector create analytics.properties
until_output $'1|7|4.50\n2|7|2.00\n3|8|120.00' psql analytics -Atc "TABLE shop_public_orders ORDER BY id"
until_output 2 psql analytics -Atc "SELECT count(*) FROM shop_public_customers"
run millrace connector list -o json
members name type state:type | sort
run millrace connector describe analytics
run millrace connector verify analytics
run millrace connector verify analytics --source

psql analytics -qc "UPDATE shop_public_orders SET price = 0 WHERE id = 2"
run millrace connector verify analytics
http POST '/connectors/analytics/verify?source=true'
members differences report:type
run millrace connector delete analytics
run millrace connector describe analytics

run millrace pipeline selftest "$COPY"
