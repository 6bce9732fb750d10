#!/usr/bin/env bash
# The pages schemas/registry and schemas/validation.
# Needs: python3 curl
source "$(dirname "$0")/files/common.bash"

serve millrace server --data ./data
echo '{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]}' > order.avsc
run millrace schema register orders-value order.avsc
sed -i 's/}]/}, {"name": "note", "type": "string"}]/' order.avsc
run millrace schema check orders-value order.avsc
run millrace schema check orders-value order.avsc -o json
members subject compatible findings.0.{field,version,rule}
sed -i 's/"string"/"string", "default": ""/' order.avsc
run millrace schema register orders-value order.avsc
run millrace schema diff orders-value

run millrace schema delete orders-value --version 1 --permanent
run millrace schema list orders-value
run millrace schema list orders-value -o json
members subject version id type deleted
run millrace schema get --id 2
members type name fields
run curl -s -X PUT -H 'Content-Type: application/json' -d '{"compatibility": "FULL"}' "http://$HTTP/config/orders-value"
members compatibility
http GET /subjects/orders-value/versions/latest
members subject version id schema

run millrace topic create orders -c confluent.value.schema.validation=true
echo tea | run millrace produce orders
echo '{"id": 1}' | run millrace produce orders --subject orders-value
show millrace consume orders --exit
