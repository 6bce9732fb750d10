#!/usr/bin/env bash
# The page security/setup, and the commands of security/acls, security/http and security/at-rest.
# Needs: python3 curl
source "$(dirname "$0")/files/common.bash"

unset MILLRACE_LISTENERS MILLRACE_HTTP_LISTENERS MILLRACE_BOOTSTRAP MILLRACE_HTTP_URL
run millrace security init --port "$KAFKA_PORT" --http-port "$HTTP_PORT"
show stat -c '%a %n' millrace-security/{ca.key,node-1.pem,master.key,server.properties} .config/millrace/admin.properties
background server millrace server --config millrace-security/server.properties
poll grep '^ready ' server.out
run millrace topic list --profile admin
run millrace topic create orders --profile admin

echo ann-secret | run millrace user set ann --profile admin
run millrace acl create --allow User:ann --operation read --operation write --topic orders --profile admin
run millrace acl create --allow User:ann --operation read --group billing --profile admin
cat > ~/.config/millrace/ann.properties <<EOF
bootstrap.servers=localhost:$KAFKA_PORT
security.protocol=SASL_SSL
sasl.mechanism=SCRAM-SHA-512
sasl.username=ann
sasl.password=ann-secret
ssl.truststore.location=$PWD/millrace-security/ca.pem
http.url=https://localhost:$HTTP_PORT
EOF
chmod 600 ~/.config/millrace/ann.properties
echo tea | run millrace produce orders --profile ann
show millrace consume orders --group billing --profile ann --from-beginning --max 1
run millrace topic delete orders --profile ann
run millrace connector list --profile ann
show curl -s -o /dev/null -w '%{http_code}\n' --cacert millrace-security/ca.pem "https://localhost:$HTTP_PORT/connectors"

export MILLRACE_PROFILE=admin
run millrace acl create --allow User:billing --operation read --group billing- --prefixed
run millrace acl create --allow User:ann --operation all --topic /connectors/shop --prefixed
run millrace acl create --allow User:prometheus --operation describe --cluster
run millrace acl list --topic orders -o json
members principal operation permission | sort
run millrace pipeline grant --user bob --prefix billing-
run millrace topic create patients -c encryption.enable=true
run millrace security certificate billing
run millrace security certificate node-1 --renew
stop "$STARTED"

run millrace audit list millrace-data --denied -o json
members --where principal=User:ann principal kind | sort -u
run millrace audit list millrace-data --principal User:ann --kind change --since 2026-01-31 -n 0 -o json
run millrace audit verify millrace-data
