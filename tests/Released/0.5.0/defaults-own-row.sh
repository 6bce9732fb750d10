#!/usr/bin/env bash
# A row that the user adds to the target does not fail the health check.
# Needs: postgres pg_dump psql
export MILLRACE_COMPATIBILITY=0.5
source "$(dirname "$0")/files/common.bash"

create_shop
serve millrace server --data ./data
run millrace replicate "$SHOP" "$COPY" --name shop
run psql copy -c "INSERT INTO orders VALUES (-1, 0, 0)"

# The release compares nothing by itself, so there is no condition to poll for. Later ones begin after 10 seconds.
end=$((SECONDS + 30))
while ((SECONDS < end)) && succeeds millrace pipeline status shop; do sleep 3; done
run millrace pipeline status shop
show psql copy -Atc "SELECT min(id) FROM orders"
stop
