#!/usr/bin/env bash
# The commands verify topic, verify cdc and verify log, and their other spellings.
# Needs: postgres psql python3
source "$(dirname "$0")/files/common.bash"

create_shop
shop_properties
serve millrace server --data ./data --connector shop.properties
run millrace consume shop.public.orders --wait --from-beginning --max 3

run millrace verify topic shop.public.orders -o json
members topic records damaged {batches,size_bytes}:type
run millrace topic verify shop.public.orders
run millrace verify topic missing
run millrace verify cdc shop.properties -o json
members table rows differences problem note
run millrace verify cdc shop.properties --table public.orders --chunk 2
run millrace cdc verify shop.properties
run millrace connector verify shop
run millrace verify cdc missing.properties

# The topic lacks a row while the connector's publication leaves out inserts.
psql shop -qc "ALTER PUBLICATION shop SET (publish = 'update, delete, truncate')"
psql shop -qc "INSERT INTO orders (customer, price) VALUES (8, 1)"
psql shop -qc "ALTER PUBLICATION shop SET (publish = 'insert, update, delete, truncate')"
run millrace verify cdc shop.properties -o json
members table rows differences.0:type problem

run millrace verify log data -o json
members summary.errors summary.{partitions,segments,batches,records,bytes,warnings,notes}:type
members --in findings --where check=in-use severity {file,position,first_offset,last_offset,problem,advice}:exists
stop
run millrace verify log data
run millrace verify log data/shop.public.orders-0 -o json
members summary.{partitions,errors}
printf damaged | dd of=data/shop.public.orders-0/00000000000000000000.log bs=1 seek=100 conv=notrunc status=none
run millrace verify log data -o json
members --in findings --where check=batch-crc severity file
mkdir empty
run millrace verify log empty
run millrace verify log missing
