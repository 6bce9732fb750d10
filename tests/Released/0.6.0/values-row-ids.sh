#!/usr/bin/env bash
# The digest of each type. A later update or delete finds its row by the digest that the target stores.
# Needs: postgres psql python3 curl clickhouse
source "$(dirname "$0")/files/values.bash"

createdb shop
in_shop <<SQL
CREATE TYPE mood AS ENUM ('calm', 'so, so');
CREATE DOMAIN positive AS int CHECK (VALUE > 0);
CREATE TYPE pair AS (number int, label text);
CREATE TABLE keyless (label text $(columns_of postgresql-types.txt), bits bit(10), place point, twin pair);
CREATE TABLE ruled (label text, price numeric(8, 2), digits text, padded text, at timestamptz, card text, pin text);
ALTER TABLE keyless REPLICA IDENTITY FULL;
ALTER TABLE ruled REPLICA IDENTITY FULL;
SQL
fill() {
  in_shop <<SQL
$(inserts_of postgresql-types.txt keyless)
INSERT INTO keyless (label) VALUES (NULL);
INSERT INTO keyless (label, bits) VALUES ('bits', B'0000000101');
INSERT INTO keyless (label, place) VALUES ('place', '(1.5,-2)');
INSERT INTO keyless (label, twin) VALUES ('twin', ROW(1, 'a b'));
INSERT INTO ruled VALUES ('full', 4.50, '007', 'left  ', '2024-02-29 01:02:03.456789+02', '4111', '1234'),
  ('empty', NULL, NULL, '', NULL, NULL, NULL);
SQL
}

fill
serve millrace server --data ./data
to_clickhouse "$SHOP" --no-topics --row-ids --mask ruled.card --exclude-columns ruled.pin \
  --cast 'column ruled.price to text' --cast 'column ruled.digits to bigint' --cast 'column ruled.at to text' \
  --cast 'column ruled.padded using right-trim'
fill
run millrace pipeline wait lake
for table in keyless ruled; do
  show clickhouse "SELECT label, _row_hash, uniqExact(_row_id) FROM $table FINAL GROUP BY ALL ORDER BY ALL"
done
show clickhouse "SELECT DISTINCT * EXCEPT (_row_id, _version, _is_deleted) FROM ruled FINAL ORDER BY label"

# The ids of a copy are numbers, and those of a change name the journal and an offset.
show clickhouse "SELECT replaceRegexpOne(_row_id, '^[0-9a-f]{8}-[0-9]+$', 'JOURNAL-OFFSET') FROM ruled FINAL ORDER BY ALL"
in_shop -c "DELETE FROM keyless WHERE label LIKE '%first'; UPDATE ruled SET price = 1 WHERE label = 'full'"
run millrace pipeline wait lake
show clickhouse "SELECT count(), countIf(label LIKE '%first'), countIf(_row_id LIKE '%-%') FROM keyless FINAL"
show clickhouse "SELECT label, _row_hash, uniqExact(_row_id) FROM ruled FINAL GROUP BY ALL ORDER BY ALL"
