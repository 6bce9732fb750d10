#!/usr/bin/env bash
# The page start/many-sources, with for_each of the page operate/file.
# Needs: postgres pg_dump psql python3 curl
source "$(dirname "$0")/files/common.bash"

URL=${SHOP%/shop}
createdb copy && createdb separate
for tenant in acme globex; do
  createdb $tenant
  psql -q $tenant -c "CREATE TABLE invoices (id int PRIMARY KEY, total numeric(8,2)); INSERT INTO invoices VALUES (1, ${#tenant})"
done
serve millrace server --data ./data
run millrace replicate "$URL/acme" "$COPY" --source-name acme
run millrace replicate "$URL/globex" "$COPY" --source-name acme
run millrace replicate "$URL/globex" "$COPY" --source-name globex
psql -q globex -c "ALTER TABLE invoices ADD note text; INSERT INTO invoices VALUES (2, 19.90, 'gift')"
run millrace pipeline wait globex
show psql copy -Atc "SELECT _source, id, total, note FROM invoices ORDER BY _source, id"
run millrace pipeline verify acme

cat > tenants.yaml <<YAML
pipelines:
  shop-\${each.key}:
    for_each: [acme, globex]
    source: $URL/\${each.key}
    source_name: \${each.key}
    target: $URL/separate
    target_schema: \${each.key}
    table_prefix: t_
    mode:
      invoices: soft-delete
YAML
run millrace apply tenants.yaml --json
members --in steps action kind name | grep name= | sort
until_output 1 psql separate -Atc "SELECT count(*) FROM acme.t_invoices"
until_output 2 psql separate -Atc "SELECT count(*) FROM globex.t_invoices"
run millrace pipeline list -o name
sort "$OUTPUT"
run millrace export --json
members pipelines.shop-acme.{source_name,target_schema,table_prefix,mode}
