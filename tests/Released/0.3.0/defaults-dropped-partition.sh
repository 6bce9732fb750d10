#!/usr/bin/env bash
# A pipeline to Redis continues past a dropped partition. The release deleted its rows, which is no result to keep.
# Needs: postgres psql redis-server
export MILLRACE_COMPATIBILITY=0.3
export AWS_EC2_METADATA_DISABLED=true
source "$(dirname "$0")/files/common.bash"

redis() { redis-cli -p "$OTHER_PORT" "$@"; }

background redis redis-server --bind 127.0.0.1 --port "$OTHER_PORT" --save ''
poll redis PING
createdb shop
psql -q shop -c "CREATE TABLE ev (id int PRIMARY KEY) PARTITION BY LIST (id);
  CREATE TABLE e1 PARTITION OF ev FOR VALUES IN (1); CREATE TABLE e2 PARTITION OF ev DEFAULT;
  INSERT INTO ev VALUES (1), (2)"
serve millrace server --data ./data
run millrace replicate "$SHOP" "redis://127.0.0.1:$OTHER_PORT" --name shop
run psql shop -c "DROP TABLE e1"

# The comparison waits for the migration.
capture millrace pipeline verify shop
run psql shop -c "INSERT INTO ev VALUES (3)"
until_output 1 redis EXISTS ev:3
stop
