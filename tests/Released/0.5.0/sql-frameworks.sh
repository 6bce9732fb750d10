#!/usr/bin/env bash
# The pages sql/frameworks and sql/flink, without the frameworks' own jobs.
# Needs: psql
source "$(dirname "$0")/files/common.bash"

serve millrace server --data ./data --sql "$SQL"
run millrace topic create orders -p 2
run millrace topic create totals -c cleanup.policy=compact
printf '%s\n' '{"customer":"ann","cents":500}' '{"customer":"bob","cents":120}' '{"customer":"ann","cents":250}' |
  run millrace produce orders
sql "CREATE STREAM orders (customer text, cents bigint);
CREATE MATERIALIZED VIEW spent AS SELECT customer, sum(cents) AS cents FROM orders GROUP BY customer;"
sql "SELECT * FROM spent ORDER BY customer"

run millrace sql "EXPORT VIEW spent AS FLINK SQL"
run millrace sql export spent
grep -oF "'topic' = 'spent'" "$OUTPUT" | uniq
sql "ALTER VIEW spent SET (engine = 'flink')"
until_output 0 psql -Atp "$SQL_PORT" millrace -c "SELECT count(*) FROM spent"
sql "ALTER VIEW spent SET (engine = 'millrace')"
until_output $'ann|750\nbob|120' psql -Atp "$SQL_PORT" millrace -c "SELECT * FROM spent ORDER BY customer"
