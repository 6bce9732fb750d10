#!/usr/bin/env bash
# A server with a store: a deleted topic, a long transaction at a shutdown and a restore, and starts that do not fit.
# Needs: kcat find
export MILLRACE_COMPATIBILITY=0.3
source "$(dirname "$0")/files/common.bash"

has_no_objects() { [[ -z $(find archive/topics -type f) ]]; }
is_offloaded() { millrace topic describe "$1" -o json | grep '"local_start": 1'; }
has_point() { millrace restore "$STORE" --dry-run | grep -E '^stuck +1 +[0-9T:.-]+Z +1 '; }
has_open_record() { kcat -b "$KAFKA" -C -t stuck -o 1 -c 1 -e -X isolation.level=read_uncommitted | grep .; }
backup_sum() { find archive/cluster archive/topics -type f -exec sha256sum {} + | sort | sha256sum; }

mkdir archive
STORE=file://$PWD/archive
cat > server.properties <<EOF
remote.log.storage.system.enable=true
remote.log.storage.url=$STORE
remote.log.upload.interval.ms=200
remote.log.manager.task.interval.ms=200
transaction.state.log.num.partitions=1
EOF
serve millrace server --config server.properties --data ./data
run millrace topic create secrets -c remote.storage.enable=true -c local.retention.ms=1
echo pin | run millrace produce secrets
poll is_offloaded secrets
run millrace topic delete secrets
until_success has_no_objects

run millrace topic create orders -c remote.storage.enable=true -c local.retention.ms=1
echo tea | run millrace produce orders
run millrace topic create stuck -c remote.storage.enable=true
echo before | run millrace produce stuck
poll is_offloaded orders
poll has_point

# kcat commits at the end of its input, and reads that in blocks.
mkfifo input
exec 3<> input
kcat -b "$KAFKA" -P -t stuck -X transactional.id=long -X transaction.timeout.ms=900000 < input > kcat.log 2>&1 &
producer=$!
seq 2000 >&3
poll has_open_record
echo behind | run millrace produce stuck
stop
kill -9 "$producer" || true

before=$(backup_sum)
serve millrace server --data ./data
echo jam | run millrace produce orders
show kcat -b "$KAFKA" -C -t orders -o 1 -c 1
show kcat -b "$KAFKA" -Q -t orders:0:-2
stop

serve millrace server --config server.properties --data ./empty
run millrace topic create orders -c remote.storage.enable=true
echo egg | run millrace produce orders
show millrace consume orders --exit
stop
[[ $(backup_sum) == "$before" ]] && echo "the backup is unchanged"

# A restore needs no setting.
run millrace restore "$STORE" --dry-run
unset MILLRACE_COMPATIBILITY
run millrace restore "$STORE" --data ./restored
serve millrace server --config server.properties --data ./restored
show millrace consume orders --exit
show millrace consume stuck --exit
