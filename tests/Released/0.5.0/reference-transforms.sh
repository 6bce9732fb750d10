#!/usr/bin/env bash
# The page reference/transforms.
# Needs: postgres psql python3
source "$(dirname "$0")/files/common.bash"

create_shop
psql -q shop <<'SQL'
CREATE TABLE outbox (id uuid PRIMARY KEY, aggregatetype text NOT NULL, aggregateid text NOT NULL, type text, payload jsonb);
INSERT INTO outbox VALUES ('00000000-0000-0000-0000-000000000001', 'order', '1', 'placed', '{"item": "tea"}');
SQL
shop_properties name=outbox topic.prefix=messages slot.name=outbox publication.name=outbox
cat shop.properties - > outbox.properties <<'EOF'
table.include.list=public.outbox
transforms=outbox
transforms.outbox.type=io.debezium.transforms.outbox.EventRouter
EOF
shop_properties
cat >> shop.properties <<'EOF'
transforms=unwrap,route
transforms.unwrap.type=io.debezium.transforms.ExtractNewRecordState
transforms.unwrap.add.fields=op,source.lsn
transforms.route.type=org.apache.kafka.connect.transforms.RegexRouter
transforms.route.regex=shop\\.public\\.(.*)
transforms.route.replacement=shop.$1
transforms.route.predicate=orders
predicates=orders
predicates.orders.type=org.apache.kafka.connect.transforms.predicates.TopicNameMatches
predicates.orders.pattern=.*\\.orders
EOF
serve millrace server --data ./data --connector shop.properties --connector outbox.properties

run millrace consume shop.orders --wait --from-beginning --max 1
members --records key.payload value.payload.{id,customer,price,__op,__source_lsn:type}
run millrace consume outbox.event.order --wait --from-beginning --max 1
members --records key.payload value.payload
run millrace consume outbox.event.order --from-beginning --max 1 -o json
members --in headers --where key=id key value
