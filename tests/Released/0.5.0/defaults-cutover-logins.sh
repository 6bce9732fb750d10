#!/usr/bin/env bash
# A cutover with the manual's logins, where the target's user takes the place of the source's owner.
# Needs: postgres pg_dump psql
export MILLRACE_COMPATIBILITY=0.5
source "$(dirname "$0")/files/common.bash"

APP=postgresql://app@127.0.0.1:$PGPORT/shop LOADER=postgresql://loader@127.0.0.1:$PGPORT/copy
psql -q -c "CREATE ROLE app LOGIN REPLICATION; CREATE ROLE loader LOGIN"
createdb -O app shop
createdb -O loader copy
psql -q "$APP" -c "CREATE TABLE orders (id serial PRIMARY KEY, item text); INSERT INTO orders (item) VALUES ('tea')"
serve millrace server --data ./data
run millrace replicate "$APP" "$LOADER"
run millrace pipeline cutover shop
show psql "$LOADER" -qAtc "INSERT INTO orders (item) VALUES ('jam') RETURNING id"
stop
