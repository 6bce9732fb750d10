#!/usr/bin/env bash
# The page start/replicate: its options and checks, in the command's own server.
# Needs: postgres pg_dump psql python3
source "$(dirname "$0")/files/common.bash"

unset MILLRACE_LISTENERS MILLRACE_HTTP_LISTENERS MILLRACE_HTTP_URL
create_shop
printf secret > password
options=(--name part --exclude 'inv*' --mask customers.email --exclude-columns customers.name
  --where 'orders:price < 100' --rename orders=small_orders --no-topics --jobs 2 --max-copy-rate 1000
  --on-gap resync --on-error set-aside --max-source-wal 10GB --verify-every 1h --allow-drops --allow-source-code
  --set-replica-identity --event-trigger --source-password-file password --target-password-file password)

run millrace replicate "$SHOP" "$COPY" --data ./data --tables missing --dry-run
run millrace replicate "$SHOP" "$COPY" --data ./data "${options[@]}" --dry-run -o json
members name exists {tables,findings,before,after,connectors}:type
show psql copy -Atc "SELECT count(*) FROM pg_tables WHERE schemaname = 'public'"

background replicate millrace replicate "$SHOP" "$COPY" --data ./data "${options[@]}"
until_output $'1|7|4.50\n2|7|2.00' psql copy -Atc "TABLE small_orders ORDER BY id"
until_output $'7|***\n8|***' psql copy -Atc "TABLE customers ORDER BY id"
until_member 'state="following"' millrace pipeline status part --data ./data -o json
show psql copy -Atc "SELECT to_regclass('invoices') IS NULL, to_regclass('millrace_pipelines')"
stop "$STARTED"

run millrace pipeline delete part --data ./data
until_output 0 psql shop -Atc "SELECT count(*) FROM pg_replication_slots"
