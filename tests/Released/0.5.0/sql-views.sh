#!/usr/bin/env bash
# The page sql/views. A query gets an ORDER BY where its rows are a result.
# Needs: psql python3
source "$(dirname "$0")/files/common.bash"

serve millrace server --data ./data --sql "$SQL"
run millrace topic create shop.public.orders -c cleanup.policy=compact
run millrace produce shop.public.orders -k '|' <<'EOF'
{"id":1}|{"before":null,"after":{"id":1,"customer":7,"cents":900},"op":"c"}
{"id":2}|{"before":null,"after":{"id":2,"customer":7,"cents":50},"op":"c"}
EOF
sql "CREATE TABLE orders (id int PRIMARY KEY, customer int, cents bigint)
    WITH (topic = 'shop.public.orders', format = 'debezium-json');
CREATE MATERIALIZED VIEW spent AS SELECT customer, sum(cents) AS cents FROM orders GROUP BY customer;
SELECT * FROM spent WHERE customer = 7;"
first_line customer millrace sql -o json "SUBSCRIBE spent"
members _epoch:type _diff customer cents
first_line customer millrace sql -o json "SUBSCRIBE spent ENVELOPE UPSERT"
members _op customer cents
show millrace consume spent --from-beginning --max 1

# Streams and tables. The rows come before the views, for which they would be late after ten idle seconds.
run millrace topic create crm.customers
echo '{"type": "record", "name": "Customer", "fields": [{"name": "id", "type": "int"}]}' > customer.avsc
run millrace schema register crm.customers-key customer.avsc
run millrace schema register crm.customers-value customer.avsc
sql "CREATE STREAM vitals (
    bed text NOT NULL, pulse int, millis bigint,
    taken AS to_timestamp(millis / 1000.0),
    WATERMARK FOR taken AS taken - INTERVAL '2 seconds'
) WITH (topic = 'icu.vitals');
CREATE TABLE customers WITH (topic = 'crm.customers', format = 'avro');"
sql "INSERT INTO customers VALUES (7); SELECT * FROM customers"
sql "INSERT INTO vitals (bed, pulse, millis) VALUES ('bed-1', 70, 1000), ('bed-1', 160, 2000),
    ('bed-2', 80, (extract(epoch FROM now()) * 1000)::bigint)"
first_line bed-2 millrace sql -o json "SUBSCRIBE (SELECT bed, max(pulse) FROM vitals GROUP BY bed)"
members _diff bed max
first_line bed-1 millrace sql -o json "SELECT * FROM vitals WHERE pulse > 150 EMIT CHANGES"
members _diff bed pulse millis taken

run psql -v ON_ERROR_STOP=1 -p "$SQL_PORT" millrace <<'SQL'
TEST spent GIVEN orders VALUES (1, 7, 100), (2, 7, 50), (1, 8, 100) EXPECT VALUES (7, 50), (8, 100);
TEST (SELECT * FROM spent WHERE cents > 100) GIVEN spent VALUES (7, 100) EXPECT NO ROWS;
SQL
sql "TEST spent GIVEN orders VALUES (1, 7, 100) EXPECT NO ROWS"

sql "SELECT bed, generate_series(1, 3) AS copy FROM vitals ORDER BY 1, 2"
sql "SELECT bed, part, place FROM vitals LEFT JOIN string_to_table(bed, '-') WITH ORDINALITY AS p (part, place) ON true
ORDER BY 1, 3"

sql "CREATE MATERIALIZED VIEW last_hour AS SELECT bed, max(pulse) FROM vitals WHERE taken > now() - INTERVAL '1 hour' GROUP BY bed;
CREATE MATERIALIZED VIEW quiet_beds AS SELECT bed FROM vitals GROUP BY bed HAVING max(taken) < now() - INTERVAL '5 minutes';"
sql "SELECT * FROM last_hour; SELECT * FROM quiet_beds WHERE bed = 'bed-1'"
sql "CREATE MATERIALIZED VIEW pulse_by_minute AS
SELECT bed, window_start, avg(pulse) FROM TUMBLE(TABLE vitals, DESCRIPTOR(taken), INTERVAL '1' MINUTE)
GROUP BY bed, window_start, window_end EMIT ON WINDOW CLOSE;

CREATE MATERIALIZED VIEW silent_beds AS
SELECT bed, window_start AS last_reading FROM ABSENT(TABLE vitals PARTITION BY bed, DESCRIPTOR(taken), INTERVAL '30' SECOND);"
until_output '1970-01-01 00:00:00+00|115' psql -Atp "$SQL_PORT" millrace \
  -c "SELECT window_start, avg::int FROM pulse_by_minute WHERE bed = 'bed-1'"
until_output '1970-01-01 00:00:02+00' psql -Atp "$SQL_PORT" millrace \
  -c "SELECT last_reading FROM silent_beds WHERE bed = 'bed-1'"

sql "CREATE STREAM bids (auction int, price int);
INSERT INTO bids VALUES (1, 10), (1, 40), (1, 20), (1, 30);
CREATE STREAM payments (card text, cents bigint, at timestamptz, WATERMARK FOR at AS at);
INSERT INTO payments VALUES ('a', 1, '2026-01-31 10:00Z'), ('a', 2, '2026-01-31 10:30Z'), ('a', 4, '2026-01-31 11:15Z')"
sql "SELECT * FROM (SELECT *, row_number() OVER (PARTITION BY auction ORDER BY price DESC) AS n FROM bids) b
WHERE n <= 3 ORDER BY n"
sql "SELECT DISTINCT ON (card) card, cents FROM payments ORDER BY card, at DESC"
sql "SELECT card, sum(cents) OVER (PARTITION BY card ORDER BY at RANGE INTERVAL '1' HOUR PRECEDING) FROM payments
ORDER BY 2"

sql "CREATE INDEX ON spent (customer); PAUSE spent; RESUME spent; DROP MATERIALIZED VIEW quiet_beds"
sql "SELECT * FROM quiet_beds"
run millrace sql -o json "SHOW VIEWS"
members name | sort
