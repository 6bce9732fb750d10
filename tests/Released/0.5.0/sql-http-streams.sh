#!/usr/bin/env bash
# The page sql/http-streams.
# Needs: psql python3 curl
source "$(dirname "$0")/files/common.bash"

# An event's data can have several lines, and ends at an empty line.
has_event() { sed -n '/^data:/,/^$/{s/^data://p; /^$/q}; $q1' events.out > "$OUTPUT" && [[ -s $OUTPUT ]]; }

# Follows a route until its first server-sent event, whose data is then the last output.
first_event() {
  background events curl -sN "$HTTP$1"
  poll has_event
  kill "$STARTED"
  wait "$STARTED" || true
}

serve millrace server --data ./data --sql "$SQL"
run millrace topic create vitals
run curl -s "$HTTP/topics/vitals/records" -d '{"key": "bed-1", "value": {"pulse": 72}, "headers": {"ward": "icu"}}'
members --in offsets partition offset
printf '%s\n' '{"bed": "bed-2", "pulse": 80}' '{"bed": "bed-3", "pulse": 90}' > readings.jsonl
run curl -s "$HTTP/topics/vitals/records?values&key=bed" --data-binary @readings.jsonl
members --in offsets partition offset
run curl -s -D headers "$HTTP/topics/vitals/records?from=2020-01-31T10:00:00Z&until=2120-01-31T11:00:00Z"
members partition offset timestamp:type key value headers
grep -ic '^Millrace-Next: ' headers
first_event "/topics/vitals/events?from=earliest"
members offset key value

run curl -s "$HTTP/sql" -d "CREATE TABLE orders (id int PRIMARY KEY, customer int, cents bigint)"
members command
show curl -s "$HTTP/sql" -d "INSERT INTO orders VALUES (1, 7, 950);
CREATE MATERIALIZED VIEW spent AS SELECT customer, sum(cents) AS cents FROM orders GROUP BY customer;
SELECT * FROM spent"
show curl -s "$HTTP/views/spent/rows"
show curl -s -o /dev/null -w '%{http_code} %{content_type}\n' "$HTTP/views/spent/rows?format=arrow"
http GET /views/missing/rows
first_event "/views/spent/events"
members key rows.0.{_op,customer,cents}
grep -m 1 -o '^event: snapshot' events.out

background model python3 -IS -c 'import http.server, json, socketserver, sys
class Model(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        instances = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["instances"]
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps({"predictions": [distance / 1000 for _, distance in instances]}).encode())
socketserver.ThreadingTCPServer(("127.0.0.1", int(sys.argv[1])), Model).serve_forever()' "$OTHER_PORT" > /dev/null
poll curl -sf "127.0.0.1:$OTHER_PORT" -d '{"instances": []}'
sql "CREATE STREAM payments (id int, cents bigint, distance bigint); INSERT INTO payments VALUES (1, 5, 10), (2, 5, 950)"
sql "CREATE MATERIALIZED VIEW suspicious AS
SELECT * FROM (
    SELECT id, predict('http://127.0.0.1:$OTHER_PORT/v1/models/fraud:predict', ARRAY[cents, distance])::float8 AS score FROM payments
) scored WHERE score > 0.9;"
sql "SELECT * FROM suspicious"
