#!/usr/bin/env bash
# --on-gap resync repairs a lost slot, also if the source has restarted meanwhile.
# Needs: initdb pg_dump psql setpriv
export MILLRACE_COMPATIBILITY=0.5
source "$(dirname "$0")/files/common.bash"

# The script restarts the server, so it has its own. PostgreSQL refuses to run as root.
owner=()
mkdir postgres-data
if ((EUID == 0)); then
  owner=(setpriv --reuid=postgres --regid=postgres --clear-groups)
  chmod o+x .
  chown postgres postgres-data
fi
start_postgres() {
  "${owner[@]}" postgres -D postgres-data -p "$PGPORT" -k '' -h 127.0.0.1 -c wal_level=logical -c fsync=off \
    >> postgres.log 2>&1 &
  POSTGRES=$!
  poll psql -c 'SELECT 1'
}
"${owner[@]}" initdb -D postgres-data -U postgres -A trust -E UTF8 --no-sync > initdb.log
start_postgres
createdb shop
createdb copy
psql -q shop -c "CREATE TABLE orders (id int PRIMARY KEY, item text); INSERT INTO orders VALUES (1, 'tea'), (2, 'jam')"

serve millrace server --data ./data
run millrace replicate "$SHOP" "$COPY" --name shop --on-gap resync
run millrace connector pause shop-source
until_success psql shop -c "SELECT pg_drop_replication_slot('millrace_shop')"
run psql shop -c "INSERT INTO orders VALUES (3, 'egg'); UPDATE orders SET item = 'oil' WHERE id = 2"
kill -INT "$POSTGRES"
wait "$POSTGRES"
start_postgres
run millrace connector resume shop-source
until_output tea,oil,egg psql copy -Atc "SELECT string_agg(item, ',' ORDER BY id) FROM orders"
until_success millrace pipeline status shop
stop
