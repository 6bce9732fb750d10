#!/usr/bin/env bash
# A restore leaves the rows that another program has added to a sink's table.
# Needs: postgres psql
export MILLRACE_COMPATIBILITY=0.3
source "$(dirname "$0")/files/common.bash"

ITEMS="SELECT string_agg(item, ',' ORDER BY id) FROM orders"
SCHEMA='{"type":"struct","fields":[{"field":"id","type":"int32"}'

send() {
  printf '{"schema":%s]},"payload":{"id":%s}}|' "$SCHEMA" "$1"
  printf '{"schema":%s,{"field":"item","type":"string"}]},"payload":{"id":%s,"item":"%s"}}\n' "$SCHEMA" "$1" "$2"
}

createdb copy
psql -qX copy -c "CREATE ROLE writer LOGIN; CREATE TABLE orders (id int PRIMARY KEY, item text);
  GRANT ALL ON orders TO writer; GRANT CREATE ON SCHEMA public TO writer"
mkdir archive
printf '%s\n' remote.log.storage.system.enable=true "remote.log.storage.url=file://$PWD/archive" \
  remote.log.upload.interval.ms=200 remote.log.manager.task.interval.ms=200 > server.properties
printf '%s\n' name=copy connector.class=io.debezium.connector.jdbc.JdbcSinkConnector topics=orders \
  "connection.url=jdbc:postgresql://127.0.0.1:$PGPORT/copy" connection.username=writer insert.mode=upsert \
  primary.key.mode=record_key delete.enabled=true > copy.properties

serve millrace server --config server.properties --data ./data
run millrace topic create orders -c remote.storage.enable=true
send 1 tea | run millrace produce orders --key-separator '|'
run millrace connector create copy.properties
until_output tea psql copy -Atc "$ITEMS"
stop
cp -a archive early

serve millrace server --config server.properties --data ./data
send 1 lost | run millrace produce orders --key-separator '|'
until_output lost psql copy -Atc "$ITEMS"
psql -qX copy -c "INSERT INTO orders VALUES (9, 'foreign')"
kill -9 "$SERVER" && wait && rm -r data archive
mv early archive

run millrace restore "file://$PWD/archive" --data ./data
serve millrace server --config server.properties --data ./data
send 1 jam | run millrace produce orders --key-separator '|'
until_output jam psql copy -Atc "SELECT item FROM orders WHERE id = 1"
show psql copy -Atc "$ITEMS"
