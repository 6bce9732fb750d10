#!/usr/bin/env bash
# A superuser copies tables whose defaults, checks and indexes call a function of the source.
# Needs: postgres pg_dump psql
source "$(dirname "$0")/files/common.bash"

createdb shop
createdb copy
psql -qX -v ON_ERROR_STOP=1 shop -c "CREATE FUNCTION new_code() RETURNS text IMMUTABLE LANGUAGE sql AS 'SELECT ''A''';
  CREATE TABLE orders (id int PRIMARY KEY, code text DEFAULT new_code() CHECK (code >= new_code()));
  CREATE INDEX ON orders ((code || new_code())); INSERT INTO orders VALUES (1)"
serve millrace server --data ./data
run millrace replicate "$SHOP" "$COPY" --name shop
until_output '1|A' psql copy -Atc "TABLE orders"

psql -qX shop -c "ALTER TABLE orders ADD later text DEFAULT new_code()" -c "INSERT INTO orders VALUES (2)"
until_output $'1|A|A\n2|A|A' psql copy -Atc "TABLE orders ORDER BY id"
run millrace pipeline verify shop
stop
