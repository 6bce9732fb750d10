#!/usr/bin/env bash
# After a cutover, the new database has the replica identities that a source needs.
# Needs: postgres pg_dump psql
export MILLRACE_COMPATIBILITY=0.5
source "$(dirname "$0")/files/common.bash"

for database in shop copy third; do createdb "$database"; done
psql -q shop -c "CREATE TABLE log (line text); INSERT INTO log VALUES ('first')"
serve millrace server --data ./data
run millrace replicate "$SHOP" "$COPY" --name shop --set-replica-identity
run millrace pipeline cutover shop
run millrace pipeline delete shop
show psql copy -Atc "SELECT relreplident FROM pg_class WHERE relname = 'log'"
run millrace replicate "$COPY" "postgresql://postgres@127.0.0.1:$PGPORT/third"
show psql third -Atc "TABLE log"
stop
