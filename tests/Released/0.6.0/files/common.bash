# shellcheck shell=bash disable=SC2034 # the scripts use the variables
# What the scripts of this release share, beside the functions of 0.5.0, which never change either.
source "$(dirname "${BASH_SOURCE[0]}")/../../0.5.0/files/common.bash"
OWN_FILES=$(dirname "${BASH_SOURCE[0]}")
unset MILLRACE_COMPATIBILITY

# includes FILE: reports the lines of one of this release's lists that the input lacks. The input may have more.
includes() {
  echo "missing from $1:"
  sort -u | comm -13 - <(sort "$OWN_FILES/$1")
  echo "(end)"
}

# slots [DATABASE]: the names of the permanent replication slots are results.
slots() {
  announce slots of "${1:-shop}"
  psql -AtXc "SELECT slot_name FROM pg_replication_slots WHERE NOT temporary AND database = '${1:-shop}' ORDER BY 1"
}

# topics PATTERN: the names of the matching topics are results.
topics() {
  run millrace topic list -o name
  grep -E "$1" "$OUTPUT" | sort || echo "none matches $1"
}

# debezium_event TOPIC: the first record of a topic of orders, in Kafka Connect's JSON with schemas, is a result.
debezium_event() {
  run millrace consume "$1" --wait --from-beginning --max 1
  members --records key.{schema.name,payload} value.schema.name value.payload.{before,after,op,source.name,source.table}
}

# plain_event TOPIC: the first record of a topic, in plain JSON, is a result.
plain_event() {
  run millrace consume "$1" --wait --from-beginning --max 1
  members --records key value.{schema:exists,before,after,op,source.table}
}

# listeners: which of the manual's ports the server listens on is a result.
listeners() {
  announce listeners
  say "$(python3 -IS "$OWN_FILES/ports.py" "$SERVER")" | grep -xE '9092|8083|9432|1883' | sort
}
