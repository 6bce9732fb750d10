#!/usr/bin/env bash
# The exit codes and JSON members of the commands that report on a pipeline: healthy, paused and failed.
# Needs: postgres pg_dump psql python3 curl
source "$(dirname "$0")/files/common.bash"

reports() {
  run millrace pipeline status shop -o json
  members state is_healthy problem:type
  run millrace pipeline status shop
  run millrace pipeline list -o json
  members name state
  run millrace connector status shop -o json
  members state is_healthy trace:type
  run millrace connector list -o json
  members name type state is_healthy | sort
  run millrace cdc status -o json
  members name state is_healthy
}

create_shop
serve millrace server --data ./data
run millrace pipeline list -o json
members name
run millrace cdc status
run millrace replicate "$SHOP" "$COPY" --tables orders
run millrace pipeline wait shop
until_member 'state="following"' millrace pipeline status shop -o json
members name capture {source,target,lag_seconds,tables,warnings,findings,history}:type \
  {copied_rows,estimated_rows,estimated_end,retained_wal_bytes,verified_at,snapshot,problem,waiting}:exists
members source_load.{connections,replication_connections,max_connections,snapshot_seconds}:exists
members --in tables name topic state {written_rows,pending_records,lag_seconds}:type \
  {reason,fix,copied_rows,estimated_rows,estimated_end,equal_at,not_compared}:exists
members history.0.{time,kind,text}:type
show millrace pipeline list -o name
run millrace cdc status shop-source -o json
members name type connector.state tasks.0.{id,state} trace failure snapshot sink gaps {lag_seconds,findings}:type
members source.slot source.{position,lag_bytes,lag_seconds,last_commit,retained_wal_bytes,safe_wal_bytes}:exists \
  source.{wal_status,pinned_by,pinned_seconds,load}:exists
members topics.0.{topic,table} topics.0.{committed,lag_rows,lag_bytes,lag_seconds}:exists
run millrace connector status shop -o json
members name type tasks.0.{id,state,worker:type} source snapshot findings:type config.pipeline.source \
  sink.{lag_records,lag_seconds,written,dead_letters,retries}:exists
run millrace connector status shop-source -o json
members type config.{topic.prefix,slot.name,publication.name,journal.topic}
reports
run millrace doctor
run millrace pipeline verify shop -o json
members is_equal report:type
run millrace pipeline diff shop -o json
members is_equal differences notes:type

run millrace pipeline pause shop
until_member 'state="paused"' curl -sf "http://$HTTP/pipelines/shop"
until_member 'state="PAUSED"' curl -sf "http://$HTTP/connectors/shop/status"
reports
run millrace pipeline resume shop

psql copy -qc "ALTER TABLE orders ADD CONSTRAINT small CHECK (price < 1000)"
psql shop -qc "INSERT INTO orders (customer, price) VALUES (7, 5000)"
until_member 'state="failed"' curl -sf "http://$HTTP/pipelines/shop"
members findings.0.{name:type,problem:type,cure:type,is_wrong,is_accepted,severity}
until_member 'state="FAILED"' curl -sf "http://$HTTP/connectors/shop/status"
reports
run millrace pipeline wait shop --json
members state

for command in 'pipeline status' 'pipeline verify' 'pipeline wait' 'connector status' 'cdc status'; do
  run millrace $command missing
done
stop
for command in 'pipeline status shop' 'pipeline list' 'connector status shop' 'cdc status' doctor; do
  run millrace $command
done
