#!/usr/bin/env bash
# The page operate/file, and its routes.
# Needs: postgres pg_dump psql python3 curl
source "$(dirname "$0")/files/common.bash"

create_shop
export SHOP_PASSWORD=secret
echo config.providers.env.param.allowlist.pattern=SHOP_PASSWORD > server.properties
serve millrace server --data ./data --config server.properties --sql "$SQL"

sed "s/:5432/:$PGPORT/" > shop.yaml <<'YAML'
pipelines:
  copy:
    source: postgresql://postgres@127.0.0.1:5432/shop
    source_password: ${env:SHOP_PASSWORD}
    target: postgresql://postgres@127.0.0.1:5432/copy
    target_password: ${env:SHOP_PASSWORD}
    where:
      orders: id < 1000
sources:
  shop:
    source: postgresql://postgres@127.0.0.1:5432/shop
    source_password: ${env:SHOP_PASSWORD}
    tables: [orders]
views:
  - CREATE MATERIALIZED VIEW sold AS SELECT count(*) FROM orders
topics:
  clicks:
    partitions: 3
    config:
      retention.ms: 86400000
YAML
run millrace plan shop.yaml --json
members --in steps action kind name | sort
run millrace apply shop.yaml
sql "SELECT * FROM sold"
until_output 3 psql copy -Atc "SELECT count(*) FROM orders"

run millrace export
cp "$OUTPUT" now.yaml
run millrace apply now.yaml --json
members steps applied errors
run millrace plan shop.yaml --check
run millrace export --json
members pipelines.copy.{where,source_password,source:type,target:type} sources.shop.tables views:type \
  topics.clicks.{partitions,config.retention.ms}

sed -i 's/id < 1000/id < 2000/' shop.yaml
run millrace plan shop.yaml
run millrace plan shop.yaml --check --json
members --in steps action kind name copies changes:type
echo 'topics: {clicks: {partitions: many}}' > wrong.yaml
run millrace apply wrong.yaml

http POST /manifest/plan '{"topics": {"visits": {"partitions": 2}}}'
members errors steps.0.{action,kind,name}
http POST '/manifest/apply?delete=false' '{"topics": {"visits": {"partitions": 2}}}'
http GET /manifest
members file.topics.{clicks,visits}.partitions warnings:type
echo 'topics: {visits: {partitions: 2}}' > topics.yaml
run millrace apply topics.yaml --delete --json
members --in steps action kind name
