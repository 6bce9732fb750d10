#!/usr/bin/env bash
# The page cdc/postgres/setup: the privileges that it grants are enough.
# Needs: postgres psql python3
source "$(dirname "$0")/files/common.bash"

create_shop
psql -q -v ON_ERROR_STOP=1 shop <<'SQL'
ALTER SYSTEM SET wal_level = logical;                 -- then restart PostgreSQL
CREATE ROLE cdc LOGIN REPLICATION PASSWORD 'secret';
GRANT SELECT ON public.orders, public.customers TO cdc;
GRANT pg_read_all_stats TO cdc;                       -- optional: lets messages name the sessions that retain WAL

-- Either let the connector create the publication. The role must own every captured table:
GRANT CREATE ON DATABASE shop TO cdc;
ALTER TABLE public.orders OWNER TO cdc;

-- Or create it yourself, and set publication.name=shop and publication.autocreate.mode=disabled:
CREATE PUBLICATION shop FOR TABLE public.orders, public.customers;
SQL
shop_properties database.user=cdc database.password=secret publication.autocreate.mode=disabled \
  table.include.list=public.orders,public.customers \
  row.state.include.list=public.orders,public.customers "row.state.directory=$PWD/rows"
run millrace cdc preflight shop.properties

serve millrace server --data ./data --connector shop.properties
poll millrace consume shop.public.orders --wait --from-beginning --max 3
psql shop -qc "UPDATE orders SET price = 4.80 WHERE id = 1" -c "DELETE FROM orders WHERE id = 2"
run millrace consume shop.public.orders --from-beginning --max 5
members --records key.payload value.schema.name value.payload.{op,before,after}
