#!/usr/bin/env bash
# The page start/pseudonyms.
# Needs: postgres pg_dump psql python3 curl
source "$(dirname "$0")/files/common.bash"

createdb shop && createdb copy
psql -q shop <<'SQL'
CREATE TABLE patients (mrn text PRIMARY KEY, born date, admitted date, extra jsonb, name text, diagnosis text);
INSERT INTO patients VALUES ('A-4711', '1980-05-17', '2026-03-01', '{"phone": "555", "ward": 3}', 'Ann Lind', 'asthma');
SQL
mkdir keys
printf 0123456789abcdef0123456789abcdef > keys/research
serve millrace server --data ./data --set config.providers=file --set "config.providers.file.param.allowed.paths=$PWD/keys"
run millrace replicate "$SHOP" "$COPY" --tables patients --no-topics --pseudonym-key "\${file:$PWD/keys/research}" \
  --pseudonym patients.mrn:hmac --pseudonym patients.born:year --pseudonym 'patients.admitted:shift by mrn' \
  --pseudonym 'patients.extra:mask $.phone' --exclude-columns patients.name --lock patients.mrn
show psql copy -Atc "TABLE patients"
topics '^shop\.public\.'
run millrace pipeline verify shop
run millrace pipeline alter shop --remove-pseudonym patients.mrn

psql -q shop -c "ALTER TABLE patients RENAME born TO birthday; INSERT INTO patients (mrn, birthday, diagnosis) VALUES ('A-4712', '1992-11-03', 'flu')"
until_member 'state="failed"' curl -sf "http://$HTTP/pipelines/shop"
run millrace pipeline alter shop --pseudonym patients.birthday:year
until_success millrace pipeline wait shop
show psql copy -Atc "SELECT birthday, diagnosis FROM patients ORDER BY birthday"
run millrace export --json
members pipelines.shop.{pseudonym,lock,no_topics,exclude_columns}
