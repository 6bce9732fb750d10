#!/usr/bin/env bash
# The page start/live-view.
# Needs: postgres psql
source "$(dirname "$0")/files/common.bash"

export PGPASSWORD=secret
psql -qc "CREATE DATABASE shop"
psql -q shop <<'SQL'
CREATE TABLE orders (id int PRIMARY KEY, customer text NOT NULL, price numeric(8, 2) NOT NULL);
INSERT INTO orders VALUES (1, 'ann', 4.50), (2, 'ann', 2.00);
SQL
serve ./millrace server --data ./data --sql "$SQL"

run psql -qp "$SQL_PORT" millrace <<SQL
CREATE SOURCE shop FROM 'postgresql://postgres:secret@127.0.0.1:$PGPORT/shop' FOR ALL TABLES;
CREATE MATERIALIZED VIEW spent AS SELECT customer, sum(price) AS total FROM orders GROUP BY customer;
SQL
show psql -Atp "$SQL_PORT" millrace -c "SELECT * FROM spent"
psql -qc "UPDATE orders SET price = 5.50 WHERE id = 1" shop
show psql -qAtp "$SQL_PORT" millrace -c "FLUSH" -c "SELECT total FROM spent WHERE customer = 'ann'"

run psql -qp "$SQL_PORT" millrace -c "DROP SOURCE shop CASCADE"
stop
until_output 0 psql -Atc "SELECT count(*) FROM pg_replication_slots"
