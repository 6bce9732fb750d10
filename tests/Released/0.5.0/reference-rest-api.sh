#!/usr/bin/env bash
# The page reference/rest-api.
# Needs: postgres pg_dump psql python3 curl
source "$(dirname "$0")/files/common.bash"

create_shop
serve millrace server --data ./data

run curl -sf -X PUT "http://$HTTP/connectors/shop/config" -H 'Content-Type: application/json' -d '{
  "topic.prefix": "shop", "database.hostname": "127.0.0.1", "database.port": "'"$PGPORT"'", "database.user": "postgres",
  "database.dbname": "shop", "slot.name": "shop", "publication.name": "shop", "table.include.list": "public.orders"}'
members name type config.topic.prefix tasks:type
until_member 'offsets.0.partition.server="shop"' curl -sf "http://$HTTP/connectors/shop/offsets"
members offsets.0.offset.lsn:type
until_member 'state="RUNNING"' curl -sf "http://$HTTP/connectors/shop/status"
members name type connector.state tasks.0.{id,state} {lag_seconds,snapshot,source}:exists {topics,gaps,findings}:type
run curl -sf -X PUT "http://$HTTP/connectors/shop/pause"
until_member 'state="PAUSED"' curl -sf "http://$HTTP/connectors/shop/status"
run curl -sf -X DELETE "http://$HTTP/connectors/shop"
show psql -Atc "SELECT slot_name FROM pg_replication_slots WHERE NOT temporary"
psql shop -qc "DROP PUBLICATION shop" # the pipeline below would report it as a difference
http GET /connectors/shop/status
members error_code message:type
http POST /connectors '{'

# Other endpoints.
http GET /
members {version,commit,kafka_cluster_id}:type
http GET /connector-plugins
members --where class=io.debezium.connector.postgresql.PostgresConnector class type
http PUT /admin/loggers/io.debezium '{"level": "WARN"}'
http GET /admin/loggers/io.debezium
members level
http GET /clients

# Pipelines.
pipeline='{"name": "move", "source": "'$SHOP'", "target": "'$COPY'", "tables": ["orders"]}'
http POST '/pipelines?dry_run=true' "$pipeline"
members name tables {findings,before,after,connectors}:type shared_capture:exists continues_target
http POST /pipelines "${pipeline/orders/missing}"
members error_code message:type
http POST /pipelines "$pipeline"
http GET '/pipelines/move?wait=true'
show psql copy -Atc "TABLE orders ORDER BY id"
http POST /pipelines "$pipeline"
until_member 'state="following"' curl -sf "http://$HTTP/pipelines"
members name is_healthy {lag_seconds,warnings,history}:type tables.0.{name,state} \
  {copied_rows,estimated_rows,estimated_end,retained_wal_bytes,verified_at,snapshot,problem,waiting}:exists

http PUT /pipelines/move/pause
until_member 'state="paused"' curl -sf "http://$HTTP/pipelines/move"
http PUT /pipelines/move/resume
http PATCH /pipelines/move '{"tables": ["*"]}'
members {changes,tables}:type removed_tables
until_output 2 psql copy -Atc "SELECT count(*) FROM customers"
http GET '/pipelines/move?wait=true'
psql copy -qc "DELETE FROM orders"
http POST '/pipelines/move/resync?table=orders&overwrite_target=false'
until_output 3 psql copy -Atc "SELECT count(*) FROM orders"
http POST '/pipelines/move/verify?repair=false'
members is_equal report:type
until_member is_equal=true curl -sf "http://$HTTP/pipelines/move/diff"
members differences notes:type

http POST /pipelines/move/cutover
members is_equal report:type
http DELETE /pipelines/move/cutover
http POST '/pipelines/move/cutover?progress=true' '{"wait_ms": 600000}'
members begins_pause | grep -Fx begins_pause=true | uniq
members verdict.is_equal | tail -n 1
http DELETE '/pipelines/move?keep_capture=false'
http GET /pipelines/move
