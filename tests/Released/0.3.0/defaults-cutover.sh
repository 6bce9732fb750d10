#!/usr/bin/env bash
# A cutover leaves views and triggers to the user, also without pg_dump. A deletion does not need its target.
# Needs: postgres pg_dump psql curl
export MILLRACE_COMPATIBILITY=0.3
source "$(dirname "$0")/files/common.bash"
source "$(dirname "$0")/files/triggers.bash"

create_stamped_orders
psql shop -qc "CREATE VIEW own AS SELECT 'source' AS side; CREATE VIEW items AS SELECT item FROM orders"
psql "$COPY" -qc "CREATE VIEW own AS SELECT 'target' AS side"
ln -s "$(command -v pg_dump)" dump-program
MILLRACE_PG_DUMP=$PWD/dump-program serve millrace server --data ./data
run millrace replicate "$SHOP" "$COPY"
run millrace pipeline cutover shop
show psql copy -Atc "TABLE own"
run psql "$COPY" -c "CREATE VIEW items AS SELECT item FROM orders"

rm dump-program
psql shop -qc "INSERT INTO orders (item) VALUES ('late')"
run millrace pipeline cutover shop

psql shop -qc "ALTER DATABASE copy ALLOW_CONNECTIONS false"
http DELETE /pipelines/shop
