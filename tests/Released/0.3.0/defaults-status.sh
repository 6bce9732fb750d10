#!/usr/bin/env bash
# Whole URLs ignore the PG variables, and pipeline status exits with 0 unless the pipeline has failed.
# Needs: postgres psql python3 curl
export MILLRACE_COMPATIBILITY=0.3
source "$(dirname "$0")/files/common.bash"
source "$(dirname "$0")/files/passwords.bash"

create_orders
require_passwords
serve millrace server --data ./data

# The server's setting is enough.
run env -u MILLRACE_COMPATIBILITY PGSSLMODE=require PGGSSENCMODE=require \
  PGOPTIONS='-c default_transaction_read_only=on' millrace replicate "${FROM/@/:first@}" "${TO/@/:second@}"
run env PGSSLMODE=require PGPASSWORD=first millrace replicate "$FROM" "$TO"
http POST /pipelines/shop/resync
http GET /pipelines/shop
members state
until_success millrace pipeline verify shop

psql -qc "ALTER ROLE writer CONNECTION LIMIT 0" \
  -c "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'writer'" >&2
psql shop -qc "INSERT INTO orders (item) VALUES ('late')"
until_member 'state="retrying"' env -u MILLRACE_COMPATIBILITY millrace pipeline status shop -o json
psql -qc "ALTER ROLE writer CONNECTION LIMIT -1"
until_output 4 psql copy -Atc "SELECT count(*) FROM orders"
psql shop -qc "ALTER TABLE orders DROP note; INSERT INTO orders (item) VALUES ('last')"
until_member 'state="failed"' curl -sf "http://$HTTP/pipelines/shop"
run millrace pipeline status shop
stop

# A directory in which nothing runs.
createdb other
background embedded millrace replicate "$SHOP" "${COPY%copy}other" --name other --data ./other
poll grep '^following' embedded.log
stop "$STARTED"
until_member 'state="following"' millrace pipeline status other --data ./other -o json
