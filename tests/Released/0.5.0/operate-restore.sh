#!/usr/bin/env bash
# The page operate/restore.
# Needs: postgres pg_dump psql python3 curl
source "$(dirname "$0")/files/common.bash"

mkdir archive
export MILLRACE_REMOTE_LOG_MANAGER_TASK_INTERVAL_MS=1000 # shortens the restore's wait for the former owner
cat > server.properties <<EOF
remote.log.storage.system.enable=true
remote.log.storage.url=file://$PWD/archive
log.remote.storage.enable=true
encryption.master.key.file=master.key
EOF
run millrace security key master.key
serve millrace server --config server.properties --data ./data
createdb shop && createdb copy
psql shop -qc "CREATE TABLE orders (item text PRIMARY KEY); INSERT INTO orders VALUES ('tea')"
run millrace replicate "$SHOP" "$COPY"
poll millrace consume shop.public.orders --wait --from-beginning --max 1

# The exit code of doctor depends on the machine's disk, and a slow machine's restore point can be partial.
capture millrace doctor
((CODE <= 1))
until_success millrace backup now
until_success millrace backup status
until_success millrace backup verify --config server.properties
http GET /backup
members {url,restore_point,age_seconds,covered_topics,uncovered_topics}:type {partial_point,problem}:exists

psql shop -qc "INSERT INTO orders VALUES ('milk')"
run millrace pipeline verify shop
kill -9 "$SERVER" && wait && rm -r data
psql shop -qc "UPDATE orders SET item = 'coffee' WHERE item = 'milk'"

run millrace restore "file://$PWD/archive" --config server.properties --data ./data
serve millrace server --config server.properties --data ./data
until_success millrace pipeline verify shop
show psql copy -Atc "SELECT string_agg(item, ',' ORDER BY item) FROM orders"

run millrace restore "file://$PWD/archive" --config server.properties --topic shop.public.orders --as orders-copy
run millrace consume orders-copy --from-beginning --max 1 --filter tea
members --records key.payload value.payload.after
run millrace config set broker remote.log.deleted.retention.ms=0
