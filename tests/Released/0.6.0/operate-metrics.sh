#!/usr/bin/env bash
# The page operate/metrics: the names, types and labels of a single node's metrics that are new since 0.5.0.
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

create_shop
serve millrace server --data ./data --sql "$SQL" --mqtt "127.0.0.1:$OTHER_PORT"
run millrace replicate "$SHOP" "$COPY"
sql "CREATE SOURCE shop FROM '$SHOP' FOR ALL TABLES;
CREATE MATERIALIZED VIEW shares AS SELECT id, 100 / (id - 2) AS share FROM orders"
run millrace pipeline verify shop
until_output 1 sample millrace_connector_healthy 'connector="shop-source"'
until_output 0 sample millrace_sql_view_healthy 'view="shares"'
until_output 1 sample millrace_sql_view_failed_rows 'view="shares"'
until_success has_all_metrics
