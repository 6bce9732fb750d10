#!/usr/bin/env bash
# The page start/from-listen-notify.
# Needs: postgres psql
source "$(dirname "$0")/files/common.bash"

export PGPASSWORD=secret
psql -qc "CREATE DATABASE work"
psql -qc "CREATE TABLE jobs (id int PRIMARY KEY, task text NOT NULL)" work
cat > work.properties <<EOF
name=work
topic.prefix=work
database.hostname=127.0.0.1
database.port=$PGPORT
database.user=postgres
database.password=secret
database.dbname=work
table.include.list=public.jobs
slot.name=work
publication.name=work
key.converter.schemas.enable=false
value.converter.schemas.enable=false
transforms=decode,unwrap
transforms.decode.type=io.debezium.transforms.DecodeLogicalDecodingMessageContent
transforms.unwrap.type=io.debezium.transforms.ExtractNewRecordState
EOF
serve ./millrace server --data ./work --connector work.properties

psql -qc "INSERT INTO jobs VALUES (1, 'send invoice')" work
poll ./millrace topic describe work.public.jobs
show ./millrace consume work.public.jobs --group workers --from-beginning --max 1
psql -qc "INSERT INTO jobs VALUES (2, 'print label'), (3, 'call courier')" work
show ./millrace consume work.public.jobs --group workers --max 2

show psql -qAtc "SELECT 'sent' FROM pg_logical_emit_message(true, 'cache', '{\"clear\": \"prices\"}')" work
poll ./millrace topic describe work.message
show ./millrace consume work.message --from-beginning --max 1

stop
until_success psql -qAtc "SELECT pg_drop_replication_slot('work')" work
