#!/usr/bin/env bash
# The page reference/configuration, and the name and default of each setting.
# Needs: python3
source "$(dirname "$0")/files/common.bash"

serve millrace server --data ./data
unset MILLRACE_LISTENERS MILLRACE_HTTP_LISTENERS
cat > server.yaml <<'YAML'
log:
  dirs: /var/lib/millrace
  retention.hour: 24
YAML
run millrace config check --config server.yaml
sed -i 's/retention.hour:/retention.hours:/' server.yaml
run millrace config show --config server.yaml --set num.partitions=3
grep -oE '^(log.dirs|log.retention.hours|num.partitions)=[^ ]*' "$OUTPUT" | sort

# Precedence.
run env KAFKA_LOG_RETENTION_HOURS=1 KAFKA_NODE_ID=2 KAFKA_CFG_NODE_ID=3 KAFKA_CFG_BROKER_RACK=a MILLRACE_BROKER_RACK=b \
  MILLRACE_NUM_PARTITIONS=4 millrace config show --config server.yaml --set num.partitions=5 --set log.dirs=c --data d
grep -oE '^(log.dirs|log.retention.hours|num.partitions|node.id|broker.rack)=[^ ]*' "$OUTPUT" | sort

run millrace topic create t
run millrace topic alter t -c retention.ms=60000 -c max.message.bytes=2000
run millrace topic alter t --delete retention.ms
run millrace topic alter t -c retention.ms=abc
run millrace config get topic/t -o json
members --where source=topic name value

run millrace config docs
python3 -IS -c 'import sys
header = []
for line in sys.stdin:
    cells = [cell.strip(" `") for cell in line.split("|")]
    if "Default" in cells or len(cells) == 1:
        header = cells
    elif "Default" in header:
        print(cells[1] + "=" + cells[header.index("Default")])' < "$OUTPUT" | includes defaults.txt
