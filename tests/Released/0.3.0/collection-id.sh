#!/usr/bin/env bash
# Queries on the column id of a collection's table.
# Needs: postgres psql python3 mongod
source "$(dirname "$0")/files/common.bash"

mongo() { python3 -IS "$(dirname "$0")/files/mongo_command.py" "$OTHER_PORT" "$@"; }

createdb copy
mkdir documents
background mongod mongod --dbpath documents --bind_ip 127.0.0.1 --port "$OTHER_PORT" --nounixsocket --replSet rs0
poll mongo admin '{"replSetInitiate": {"_id": "rs0", "members": [{"_id": 0, "host": "127.0.0.1:'"$OTHER_PORT"'"}]}}'
poll mongo shop '{"insert": "orders", "documents": [{"_id": 9, "item": "tea"}, {"_id": 10, "item": "jam"}]}'
mongo shop '{"insert": "users", "documents": [{"_id": {"$oid": "0123456789abcdef01234567"}, "name": "ann"}]}'
mongo shop '{"insert": "codes", "documents": [{"_id": "5", "name": "five"}]}'
serve millrace server --data ./data
capture millrace replicate "mongodb://127.0.0.1:$OTHER_PORT/shop" "$COPY" --name shop
say "replicate: exit $CODE"
mongo shop '{"insert": "orders", "documents": [{"_id": 11, "item": "egg"}]}'

until_output $'9|tea\n10|jam\n11|egg' psql copy -Atc "SELECT id, item FROM orders WHERE id > 2 ORDER BY id"
until_output ann psql copy -Atc "SELECT name FROM users WHERE id = '0123456789abcdef01234567'"
until_output five psql copy -Atc "SELECT name FROM codes WHERE id = '5'"
show psql copy -Atc "SELECT count(*) FROM pg_indexes WHERE tablename = 'orders' AND indexdef LIKE '%(id)'"
stop
