#!/usr/bin/env bash
# The page start/from-kafka.
# Needs: tar gzip python3
source "$(dirname "$0")/files/common.bash"

unpack_kafka_data
show grep node.id ./data/meta.properties
serve ./millrace server --data ./data --set node.id=1 --set log.retention.ms=-1
run ./millrace topic list
run ./millrace topic list -o json
members --where name=compacted name partitions replicas

run ./millrace topic create orders --partitions 3 --config retention.ms=86400000
echo '1:tea' | run ./millrace produce orders -k :
show ./millrace consume orders --from-beginning --max 1
run ./millrace topic alter orders -c retention.ms=-1
stop
