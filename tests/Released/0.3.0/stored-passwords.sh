#!/usr/bin/env bash
# A repeated replicate without passwords keeps the stored ones, whatever libpq's variables and files have.
# Needs: postgres psql
source "$(dirname "$0")/files/common.bash"
source "$(dirname "$0")/files/passwords.bash"

create_orders
require_passwords
serve millrace server --data ./data
run env PGPASSWORD=first millrace replicate "$FROM" "$TO"
run millrace replicate "${FROM/@/:first@}" "${TO/@/:second@}"
run env PGPASSWORD=first millrace replicate "$FROM" "$TO"
(umask 077 && echo '*:*:*:*:neither' > .pgpass)
run millrace replicate "$FROM" "$TO"
psql shop -qc "INSERT INTO orders (item) VALUES ('late')"
until_output 4 psql copy -Atc "SELECT count(*) FROM orders"
