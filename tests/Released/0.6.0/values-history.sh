#!/usr/bin/env bash
# The versions of each type. No copy can restore a history, and a later version is compared with the stored one.
# Needs: postgres pg_dump psql python3 curl clickhouse
source "$(dirname "$0")/files/values.bash"

createdb shop && createdb copy
first=$(assignments_of postgresql-types.txt 1) second=$(assignments_of postgresql-types.txt 2)
in_shop <<SQL
CREATE TYPE mood AS ENUM ('calm', 'so, so');
CREATE DOMAIN positive AS int CHECK (VALUE > 0);
CREATE TABLE versions (id int PRIMARY KEY $(columns_of postgresql-types.txt));
INSERT INTO versions (id) VALUES (1), (2), (3);
UPDATE versions SET $first WHERE id = 1;
UPDATE versions SET $second WHERE id = 2;
CREATE TABLE latest (LIKE versions INCLUDING ALL);
INSERT INTO latest TABLE versions;
SQL
serve millrace server --data ./data
run millrace replicate "$SHOP" "$COPY" --no-topics --mode versions=history,latest=soft-delete
to_clickhouse "$SHOP" --no-topics --mode versions=history,latest=soft-delete
for table in versions latest; do
  in_shop <<SQL
UPDATE $table SET $second WHERE id = 1;
DELETE FROM $table WHERE id = 2;
BEGIN; UPDATE $table SET $second WHERE id = 3; UPDATE $table SET $first WHERE id = 3; COMMIT;
UPDATE $table SET id = 4 WHERE id = 3;
UPDATE $table SET id = id WHERE id = 4;
BEGIN; INSERT INTO $table (id) VALUES (5); DELETE FROM $table WHERE id = 5; COMMIT;
SQL
done
run millrace pipeline wait shop
run millrace pipeline wait lake

# A copy of equal rows adds no version.
run millrace pipeline resync shop --wait
run millrace pipeline resync lake --wait
columns="id, $(seq -s ', ' -f c%g "$(wc -l < "$OWN_FILES/postgresql-types.txt")"), _deleted, _uncertain"
show psql copy -Atc "SELECT attname, format_type(atttypid, atttypmod), attnotnull FROM pg_attribute WHERE attrelid = 'versions'::regclass AND attnum > 0 ORDER BY attnum"
show psql copy -Atc "SELECT $columns, _current FROM versions ORDER BY id, _valid_to"
show psql copy -Atc "SELECT $columns FROM latest ORDER BY id"
show psql copy -Atc "SELECT id, _change_id ~ ('^' || (extract(epoch FROM _valid_from) * 1e6)::bigint || '-\d+$') FROM versions ORDER BY id, _valid_to"
versions_in_clickhouse versions
show clickhouse "SELECT * EXCEPT (_changed_at, _change_id, _version) FROM latest FINAL ORDER BY id"
