#!/usr/bin/env bash
# The page operate/tiered-storage.
# Needs: python3
source "$(dirname "$0")/files/common.bash"

has_local_start() { millrace topic describe orders -o json | grep '"local_start": 1'; }

mkdir archive
serve millrace server --data ./data --set remote.log.storage.system.enable=true \
  --set "remote.log.storage.url=file://$PWD/archive" \
  --set remote.log.upload.interval.ms=500 --set remote.log.manager.task.interval.ms=500
run millrace topic create orders -c remote.storage.enable=true -c retention.ms=-1 -c local.retention.ms=1000
echo tea | run millrace produce orders
until_success has_local_start
run millrace topic describe orders
show millrace consume orders --exit
run millrace log verify "file://$PWD/archive"
run millrace log verify "file://$PWD/archive" --topic orders -o json
members summary.{records,errors}
stop
