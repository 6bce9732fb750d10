#!/usr/bin/env bash
# Each pseudonym of each type. Targets store these values, and join them with later ones.
# Needs: postgres pg_dump psql python3 curl clickhouse
source "$(dirname "$0")/files/values.bash"

createdb shop && createdb copy
in_shop <<'SQL'
CREATE TABLE hashed (id int PRIMARY KEY, t text, v varchar(40), s smallint, i int, b bigint, u uuid);
CREATE TABLE stays (mrn text, day date, ward int, report text, PRIMARY KEY (mrn, day));
ALTER TABLE stays ALTER report SET STORAGE EXTERNAL;
CREATE TABLE documents (id int PRIMARY KEY, plain json, stored jsonb, wild jsonb);
CREATE TABLE cut (id int PRIMARY KEY, date_year date, date_month date, date_day date,
  local_year timestamp, local_month timestamp(3), local_day timestamp(0),
  zoned_year timestamptz, zoned_month timestamptz(3), zoned_day timestamptz);
CREATE TABLE shifted (id int PRIMARY KEY, name text, number bigint, token uuid,
  date_name date, local_number timestamp, millis_name timestamp(3), zoned_token timestamptz, date_id date);
SQL

# fill FIRST: the ids begin after FIRST. Those that end in 50 and above have values that ClickHouse cannot hold.
fill() {
  in_shop -v "first=$1" <<'SQL'
INSERT INTO hashed VALUES
  (:first + 1, 'A-4711', 'A-4711', 1, 1, 1, '0E984725-C51C-4BF4-9960-E1C80E27ABA0'),
  (:first + 2, E'Zoë 🌊 "quoted" \\ \t \n end', 'trailing  ', -32768, -2147483648, -9223372036854775808, '00000000-0000-0000-0000-000000000000'),
  (:first + 3, '', '__debezium_unavailable_value', 0, 2147483647, 9223372036854775807, 'ffffffff-ffff-ffff-ffff-ffffffffffff'),
  (:first + 4, NULL, 'null', NULL, NULL, NULL, NULL);
INSERT INTO stays VALUES ('A-' || :first, '2026-03-01', 1, repeat('long', 1000)), ('A-' || :first, '2026-03-09', 2, 'short');
INSERT INTO documents SELECT :first + id, text::json, text::jsonb, text::jsonb FROM (VALUES
  (1, '{"phone": "555",  "ward": 1.50, "kin": [{"name": "Zoë", "age": 1e3}, {"age": null}, 7]}'),
  (2, '{"phone": {"home": [1, 2]}, "phone": null, "Phone": "\u00e9\n<>", "kin": {"name": false}}'),
  (3, '[{"phone": 1}, [{"phone": 2, "kin": [[{"name": 3}]]}]]'),
  (4, '{"\u0070hone": "escaped", "other": 12345678901234567890123.0}'),
  (5, '"phone"'), (6, 'null'), (7, '{}'), (8, NULL)) AS it (id, text);
CREATE TEMPORARY TABLE times (id, at, name, number, token) AS VALUES
  (1, '2024-02-29 01:02:03.456789+02', 'A-4711', 4711, '0e984725-c51c-4bf4-9960-e1c80e27aba0'::uuid),
  (2, '1969-12-31 23:59:59.999999+00', 'Zoë 🌊', -9223372036854775808, '00000000-0000-0000-0000-000000000000'),
  (3, '2026-01-01 00:30+05:30', '', 0, NULL),
  (4, '1902-03-04 05:06:07-08', NULL, NULL, NULL),
  (5, NULL, 'A-4711', 4711, NULL),
  (50, 'infinity', 'A-4711', 4711, NULL),
  (51, '-infinity', 'A-4711', 4711, NULL),
  (52, '9999-12-31 12:00+00', 'A-4711', 4711, NULL),
  (53, '0002-06-15 12:00+00', 'A-4711', 4711, NULL);
INSERT INTO cut SELECT :first + id, at::date, at::date, at::date, at::timestamp, at::timestamp, at::timestamp,
  at::timestamptz, at::timestamptz, at::timestamptz FROM times;
INSERT INTO shifted SELECT :first + id, name, number, token, at::date, at::timestamp, at::timestamp, at::timestamptz, at::date FROM times;
SQL
}

rules=("${KEY[@]}")
for rule in hashed.{t,v,s,i,b,u}:hmac stays.{mrn,report}:hmac 'stays.day:shift by mrn' \
  documents.{plain,stored}':mask $.phone $.kin.name' 'documents.wild:mask $.*.name $.*.age' \
  cut.{date,local,zoned}_year:year cut.{date,local,zoned}_month:month cut.{date,local,zoned}_day:day \
  shifted.name:hmac shifted.{date,millis}_name':shift by name' 'shifted.local_number:shift by number' \
  'shifted.zoned_token:shift by token' 'shifted.date_id:shift by id'; do
  rules+=(--pseudonym "$rule")
done

fill 0
serve_with_key
run millrace replicate "$SHOP" "$COPY" --no-topics "${rules[@]}"
usual='id < 50 OR (id > 100 AND id < 150)'
to_clickhouse "$SHOP" --no-topics "${rules[@]}" --where "cut:$usual" --where "shifted:$usual"
fill 100
in_shop -c "UPDATE stays SET ward = 3 WHERE mrn = 'A-0' AND ward = 1; DELETE FROM stays WHERE mrn = 'A-0' AND ward = 2"
in_shop -c "UPDATE stays SET mrn = 'B-100' WHERE mrn = 'A-100' AND ward = 2; UPDATE shifted SET name = 'B-1' WHERE id = 101"
run millrace pipeline wait shop
run millrace pipeline wait lake
for table in hashed stays documents cut shifted; do
  show psql copy -Atc "SELECT * FROM $table ORDER BY 1"
  show clickhouse "SELECT * EXCEPT (_version, _is_deleted) FROM $table FINAL ORDER BY 1"
done
