#!/usr/bin/env bash
# The page operate/metrics: the health checks, and the names, types and labels of a single node's metrics.
# Needs: postgres pg_dump psql python3 curl
source "$(dirname "$0")/files/common.bash"

# Prints "NAME is TYPE" for each metric, and "NAME has LABEL" for each of its labels.
metrics() {
  curl -sf "http://$HTTP/metrics" | python3 -IS -c 'import re, sys
for line in sys.stdin:
    if line.startswith("# TYPE "):
        print(" is ".join(line.split()[2:]))
    elif not line.startswith("#"):
        for label in re.findall(r"[{,](\w+)=\"", line):
            print(line.split("{")[0], "has", label)'
}

has_all_metrics() { metrics > served && ! includes metrics.txt < served | grep -E ' (is|has) '; }
sample() { curl -sf "http://$HTTP/metrics" | grep "^$1{.*$2" | sed 's/.* //'; }

# Most metrics exist only with their subject: a tiered topic, a group, a pipeline and a view.
create_shop
mkdir archive
serve millrace server --data ./data --sql "$SQL" --set remote.log.storage.system.enable=true \
  --set "remote.log.storage.url=file://$PWD/archive" --set remote.log.manager.task.interval.ms=1000
run millrace topic create clicks -c remote.storage.enable=true
printf '{"at":"2026-01-31T10:00:00Z"}\n{"at":"2026-01-31T10:00:01Z"}\n' | run millrace produce clicks
run millrace consume clicks --group billing --from-beginning --max 1
run millrace replicate "$SHOP" "$COPY"
sql "CREATE STREAM clicks (at timestamptz, WATERMARK FOR at AS at);
CREATE MATERIALIZED VIEW clicked AS SELECT window_start, count(*)
FROM TUMBLE(TABLE clicks, DESCRIPTOR(at), INTERVAL '1' MINUTE) GROUP BY window_start, window_end"
psql shop -qc "INSERT INTO invoices VALUES (2)"
until_success millrace backup now

for path in livez readyz 'readyz?rejoined' healthz health; do
  until_success curl -sf "http://$HTTP/$path"
done
until_output 1 sample millrace_pipeline_healthy 'pipeline="shop"'
until_output 1 sample millrace_pipeline_state 'state="following"'
until_output 1 sample kafka_consumergroup_lag 'consumergroup="billing"'
until_output 2 sample kafka_topic_partition_current_offset 'topic="clicks"'
until_output 1 sample millrace_sql_view_running 'view="clicked"'
until_success has_all_metrics
