#!/usr/bin/env bash
# The page reference/cli. Tables are for people, so their contents are read with -o json.
# Needs: python3 xargs
source "$(dirname "$0")/files/common.bash"

serve millrace server --data ./data
run millrace topic create orders -p 2 -c retention.ms=604800000
printf 'ann:{"total":19.90}\nbob:{"total":250}\n' | run millrace produce orders -k :
run millrace topic list
run millrace topic list -o json
members --where name=orders name partitions replicas
show millrace consume orders --exit --filter 'value.total > 100'
show millrace consume orders --exit --from -1 -f '%t[%p]@%o %k: %s\n'
run millrace consume orders --exit --filter ann -o json
members topic partition offset timestamp:type key value headers

run millrace topic create copy
millrace consume orders --exit -o json | run millrace produce copy -i json
show millrace consume copy --exit -o name

show millrace consume orders --group billing --from beginning --exit
run millrace group lag billing
run millrace group reset-offsets billing --to-earliest
run millrace group lag billing -o json
members group topic partitions members lag
run millrace group reset-offsets billing --to-earliest --execute -o json
members topic partition current new

run millrace config set topic/orders retention.ms=1209600000
run millrace config get topic/orders
run millrace config get topic/orders -o json
members --where name=retention.ms name value source
run millrace quota set --client-id billing producer_byte_rate=1048576
echo secret | run millrace user set ann
run millrace user list -o json
members user mechanism

run millrace topic create payments -c min.insync.replicas=2
capture millrace doctor -o json # its exit code depends on the machine's disk
members --where name=min_insync_unreachable name severity {problem,cure}:type
millrace topic list -o name | grep '^pay' | run xargs -n1 millrace topic delete
run millrace completion bash

# Exit codes.
run millrace topic list --no-such-option
run millrace topic describe payments
run millrace topic create orders
stop
run millrace topic list
