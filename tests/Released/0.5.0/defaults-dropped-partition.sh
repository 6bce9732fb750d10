#!/usr/bin/env bash
# A pipeline to another relational product deletes the rows of a dropped partition.
# Needs: postgres psql mariadb-install-db
export MILLRACE_COMPATIBILITY=0.5
source "$(dirname "$0")/files/common.bash"
source "$(dirname "$0")/files/mariadb.bash"

start_mariadb
createdb shop
psql -q shop -c "CREATE TABLE events (year int PRIMARY KEY) PARTITION BY LIST (year);
  CREATE TABLE events_2025 PARTITION OF events FOR VALUES IN (2025);
  CREATE TABLE events_2026 PARTITION OF events FOR VALUES IN (2026); INSERT INTO events VALUES (2025), (2026)"
serve millrace server --data ./data
run millrace replicate "$SHOP" "mariadb://loader:secret@127.0.0.1:$OTHER_PORT/copy" --name shop
run psql shop -c "DROP TABLE events_2025"
until_output 2026 maria "SELECT year FROM copy.events"
until_success millrace pipeline status shop
run millrace pipeline verify shop
stop
