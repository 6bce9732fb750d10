#!/usr/bin/env bash
# What views mean without options: the pages sql/types, sql/import and sql/sources.
# Needs: postgres psql python3 curl
source "$(dirname "$0")/files/common.bash"

createdb shop
psql -q shop <<'SQL'
ALTER DATABASE shop SET timezone = 'Asia/Tokyo';
CREATE TABLE invoices (id int PRIMARY KEY, customer text, total numeric(8,2), at timestamptz);
INSERT INTO invoices VALUES (1, 'ann', 6.50, '2026-03-01 20:00Z');
CREATE VIEW spent AS SELECT customer, sum(total) AS total FROM invoices GROUP BY customer;
CREATE VIEW followed AS SELECT count(*) FROM invoices;
SQL
createdb --template shop mall
psql -qc "ALTER DATABASE mall SET timezone = 'Asia/Tokyo'"
serve millrace server --data ./data --sql "$SQL"
sql "CREATE SOURCE shop FROM '$SHOP' FOR TABLES (invoices)"
sql "CREATE SOURCE mall FROM '${SHOP%shop}mall' FOR TABLES (invoices AS native) WITH (native_semantics)"

# A view of one source has the database's zone. Beside a stream it has UTC, unless the source has native_semantics.
sql "CREATE STREAM clicks (invoice int);
CREATE MATERIALIZED VIEW days AS SELECT at::date AS day FROM invoices;
CREATE MATERIALIZED VIEW clicked AS SELECT at::date AS day FROM clicks JOIN invoices ON id = invoice;
CREATE MATERIALIZED VIEW clicked_native AS SELECT at::date AS day FROM clicks JOIN native ON id = invoice;
INSERT INTO clicks VALUES (1); FLUSH"
for view in days clicked clicked_native; do sql "TABLE $view"; done
http GET '/findings?kind=view&name=clicked'
members name is_wrong is_accepted object.{kind,name}
sql "ALTER VIEW clicked SET (accept = 'settings_ignored')"
until_member is_accepted=true curl -sf "http://$HTTP/findings?kind=view&name=clicked"

# An import keeps its definition, unless it has the option follow.
sql "IMPORT VIEW spent FROM SOURCE shop; IMPORT VIEW followed FROM SOURCE shop WITH (follow)"
psql -q shop <<'SQL'
INSERT INTO invoices VALUES (2, 'ann', 19.90);
CREATE OR REPLACE VIEW spent AS SELECT customer, sum(total) AS total FROM invoices WHERE total > 10 GROUP BY customer;
CREATE OR REPLACE VIEW followed AS SELECT count(*) FROM invoices WHERE total > 100;
SQL
sql "FLUSH"
until_output 0 psql -AtXp "$SQL_PORT" millrace -c "TABLE followed"
sql "TABLE spent"
until_member 'name="import_outdated"' curl -sf "http://$HTTP/findings?kind=view&name=spent"
run millrace sql "VERIFY VIEW spent"
sql "IMPORT VIEW spent FROM SOURCE shop; FLUSH; TABLE spent"
until_success millrace sql "VERIFY VIEW spent"

# A statement that mixes moments only warns, unless the session requires one moment.
sql "SHOW millrace.require_one_moment"
sql "CREATE MATERIALIZED VIEW counted AS SELECT count(*) AS n FROM invoices; PAUSE counted"
psql shop -qc "INSERT INTO invoices VALUES (3, 'bob', 1)"
until_output 3 psql -AtXp "$SQL_PORT" millrace -c "SELECT count(*) FROM invoices"
sql "SELECT n, (SELECT count(*) FROM invoices) FROM counted"
sql "SET millrace.require_one_moment = on; SELECT n, (SELECT count(*) FROM invoices) FROM counted"
run millrace sql "SHOW QUERIES" -o json
members --where name=counted state {node,lag,state_bytes,records_in,records_out,dropped,watermark,message}:exists
