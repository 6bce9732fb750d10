#!/usr/bin/env bash
# The pages operate/pipelines, operate/pipeline-symptoms and start/migrations.
# Needs: postgres pg_dump psql python3 curl
source "$(dirname "$0")/files/common.bash"

create_shop
serve millrace server --data ./data
run millrace replicate "$SHOP" "$COPY" --tables orders
until_success millrace pipeline status shop
until_member 'state="following"' millrace pipeline list -o json
members name {lag_seconds,source,target}:type

# Change a pipeline.
run millrace pipeline alter shop --tables orders,customers --mask customers.email --dry-run
show psql copy -Atc "SELECT to_regclass('customers') IS NULL"
run millrace pipeline alter shop --tables orders,customers --mask customers.email
until_output '7|ann|***' psql copy -Atc "SELECT * FROM customers WHERE id = 7"
run millrace pipeline alter shop --unmask customers.email --allow-drops=false
until_output '7|ann|ann@example.org' psql copy -Atc "SELECT * FROM customers WHERE id = 7"
until_success millrace pipeline verify shop

# Someone changes the target.
psql copy -qc "UPDATE orders SET price = 0 WHERE id = 1"
run millrace pipeline verify shop -o json
members is_equal report:type
run millrace pipeline verify shop --repair
show psql copy -Atc "TABLE orders ORDER BY id"
psql copy -qc "DELETE FROM orders WHERE id = 2; INSERT INTO orders VALUES (99, 7, 0)"
run millrace pipeline resync shop --tables orders
until_output $'1\n2\n3' psql copy -Atc "SELECT id FROM orders ORDER BY id"
until_success millrace pipeline verify shop

# Migrations arrive, but one that drops data needs consent.
psql shop -qc "ALTER TABLE orders ADD note text DEFAULT 'none'; INSERT INTO orders (customer, price) VALUES (8, 1)"
until_output 4 psql copy -Atc "SELECT count(*) FROM orders WHERE note = 'none'"
psql shop -qc "ALTER TABLE orders DROP note; INSERT INTO orders (customer, price) VALUES (8, 2)"
until_member 'state="failed"' curl -sf "http://$HTTP/pipelines/shop"
run millrace pipeline status shop -o json
members state is_healthy problem:type
run millrace pipeline alter shop --allow-drops
until_output '5|8|2.00' psql copy -Atc "SELECT * FROM orders WHERE id = 5"

run millrace pipeline delete shop --keep-capture
http GET /pipelines/shop
http GET /connectors/shop-source
