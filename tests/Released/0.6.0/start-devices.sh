#!/usr/bin/env bash
# The page start/devices. curl takes the place of mosquitto_pub, and speaks MQTT 3.1.1.
# Needs: python3 curl
source "$(dirname "$0")/files/common.bash"

serve millrace server --data ./devices --mqtt "127.0.0.1:$OTHER_PORT" --set 'mqtt.rules=beds/{key}/vitals:vitals'
run millrace topic create vitals
run curl -sS -d '{"pulse": 72}' "mqtt://127.0.0.1:$OTHER_PORT/beds/bed-1/vitals"
until_member 'key="bed-1"' curl -sf "http://$HTTP/topics/vitals/records"
members partition offset timestamp:type value headers
