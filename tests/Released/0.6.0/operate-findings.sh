#!/usr/bin/env bash
# The pages operate/findings and operate/deleting, and explain of the page start/migrations.
# Needs: postgres pg_dump psql python3 curl
source "$(dirname "$0")/files/common.bash"

create_shop
serve millrace server --data ./data
run millrace replicate "$SHOP" "$COPY"

echo 'ALTER TABLE orders ADD note text;' > cheap.sql
run millrace pipeline explain shop cheap.sql --json
members is_cheap notes:type
members --in costs line table reader step reason:type
echo 'ALTER TABLE orders DROP price;' | run millrace pipeline explain shop - --json
members is_cheap costs.0.step
http POST /pipelines/shop/explain '{"sql": "ALTER TABLE orders ALTER price TYPE int"}'
members is_cheap costs.0.step

# A resync deletes the rows that only the target has, and saves them.
psql copy -qc "INSERT INTO orders VALUES (99, 7, 0)"
run millrace pipeline resync shop --tables orders --wait
show psql copy -Atc "SELECT id FROM orders ORDER BY id"
run millrace consume shop-millrace-removed --wait --from-beginning --max 1 -f '%k %s\n'
cat "$OUTPUT"

# After a new mask, the topic has the earlier values.
run millrace pipeline alter shop --mask customers.email
until_member 'name="values_in_topic"' curl -sf "http://$HTTP/findings?kind=topic&name=shop.public.customers"
members table id is_wrong is_accepted object.{kind,name} origin.kind {problem,cure,accept}:type
until_member is_healthy=false curl -sf "http://$HTTP/pipelines/shop"
run millrace pipeline status shop -o json
members --in findings --where name=values_in_topic is_wrong is_accepted severity:type
run millrace cdc status
run millrace connector status shop-source
run millrace topic describe shop.public.customers -o json
members is_healthy wrong_results:type
run millrace doctor -o json
members --where name=values_in_topic severity {problem,cure}:type | sort -u

run millrace pipeline alter shop --accept values_in_topic
until_success millrace pipeline status shop -o json
until_success millrace cdc status
until_success millrace doctor
run millrace pipeline alter shop --unaccept values_in_topic
until_member is_healthy=false curl -sf "http://$HTTP/pipelines/shop"
