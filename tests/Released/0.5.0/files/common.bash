# shellcheck shell=bash disable=SC2034 # the scripts use the variables
# What the scripts of this release share. Standard output is the result, and standard error is a log for people.
set -euo pipefail
FILES=$(dirname "${BASH_SOURCE[0]}")
OUTPUT=$PWD/last-output

# A version manager's python3 starts slowly and needs the user's HOME, so the interpreter itself goes on the PATH.
if interpreter=$(python3 -c 'import sys; print(sys.executable)' 2> /dev/null); then ln -s "$interpreter" python3; fi

# The user's profiles, locale and proxy must not change a result.
USER_HOME=${HOME-}
unset "${!PG@}" "${!PSQL@}" "${!XDG_@}" CLUSTER_ID CURL_HOME
export HOME=$PWD LC_ALL=C TZ=UTC no_proxy=127.0.0.1,localhost${no_proxy:+,$no_proxy}

# Variables move the default addresses to free ports, so that the manual's commands need no further options.
read -r KAFKA_PORT HTTP_PORT SQL_PORT OTHER_PORT _ <<< "$FREE_PORTS"
KAFKA=127.0.0.1:$KAFKA_PORT HTTP=127.0.0.1:$HTTP_PORT SQL=127.0.0.1:$SQL_PORT
export MILLRACE_LISTENERS=$KAFKA MILLRACE_HTTP_LISTENERS=$HTTP
export MILLRACE_BOOTSTRAP=$KAFKA MILLRACE_HTTP_URL=$HTTP MILLRACE_SQL_ADDRESS=$SQL
export PGHOST=127.0.0.1 PGPORT=${POSTGRES_PORT:-$OTHER_PORT} PGUSER=postgres PGCLIENTENCODING=UTF8
SHOP=postgresql://postgres@127.0.0.1:$PGPORT/shop
COPY=postgresql://postgres@127.0.0.1:$PGPORT/copy

kill_jobs() {
  local job
  for job in $(jobs -pr); do kill -9 "$job" || true; done
  wait
}
trap 'kill_jobs 2> /dev/null' EXIT

# Prints a text with the manual's ports and without this directory's path.
say() {
  sed -e "s/\b$KAFKA_PORT\b/9092/g; s/\b$HTTP_PORT\b/8083/g; s/\b$SQL_PORT\b/9432/g" \
    -e "s/\b$OTHER_PORT\b/5544/g; s/\b$PGPORT\b/5432/g" <<< "${1//"$PWD"/\$PWD}"
}

announce() {
  echo "[$SECONDS s] \$ $*" >&2
  say "\$ $*"
}

# Runs a command, and leaves its output in $OUTPUT and its exit code in $CODE.
capture() {
  CODE=0
  "$@" > "$OUTPUT" || CODE=$?
  head -c 3000 "$OUTPUT" >&2
}

# run COMMAND: the exit code is a result.
run() {
  announce "$@"
  capture "$@"
  echo "exit $CODE"
}

# show COMMAND: the exit code and the whole output are results.
show() {
  run "$@"
  cat "$OUTPUT"
}

# http METHOD PATH [BODY]: the response's status is a result.
http() {
  announce "$@"
  curl -sS -o "$OUTPUT" -w 'status %{http_code}\n' -X "$1" "http://$HTTP$2" \
    ${3:+-H 'Content-Type: application/json' -d "$3"}
  head -c 3000 "$OUTPUT" >&2
}

# sql STATEMENTS: runs them on Millrace's SQL port. The rows, or an error's SQLSTATE, are results.
sql() {
  announce sql "$1"
  psql -qAtX -v ON_ERROR_STOP=1 -v VERBOSITY=verbose -p "$SQL_PORT" millrace <<< "$1" 2> sql-errors ||
    grep -oE 'ERROR: +[0-9A-Z]{5}' sql-errors || echo failed
  cat sql-errors >&2
}

# members [OPTION...] PATH...: these JSON members of the last output are results. See members.py.
members() { python3 -IS "$FILES/members.py" "$@" < "$OUTPUT"; }

# includes FILE: reports the lines of one of the release's lists that the input lacks. The input may have more.
includes() {
  echo "missing from $1:"
  sort -u | comm -13 - <(sort "$FILES/$1")
  echo "(end)"
}

# poll COMMAND: repeats it until it succeeds. Nothing is a result.
poll() {
  local deadline=$((SECONDS + POLL_SECONDS)) attempts=0
  until "$@" > poll.log 2>&1; do
    if ((SECONDS > deadline)); then
      echo "Timed out waiting for: $*" >&2
      exit 1
    fi
    if ((++attempts < 4)); then sleep 0.3; else sleep 1; fi
  done
  cat poll.log >&2
}

succeeds() { capture "$@" && ((CODE == 0)); }
prints() { succeeds "${@:2}" && [[ $(< "$OUTPUT") == "$1" ]]; }
has_member() { succeeds "${@:2}" && members "${1%%=*}" | grep -Fx -- "$1"; }

# until_success COMMAND: like run, for a command that may come too early.
until_success() {
  announce "$@"
  poll succeeds "$@"
  echo "eventually exit 0"
}

# until_output TEXT COMMAND: repeats the command until it succeeds with exactly this output.
until_output() {
  announce "${@:2}"
  poll prints "$@"
  echo "eventually $1"
}

# until_member PATH=JSON COMMAND: repeats the command until it succeeds, and its output has this member.
until_member() {
  announce "${@:2}"
  poll has_member "$@"
  echo "eventually $1"
}

# first_line PATTERN COMMAND: runs an endless command until a line matches. That line is then the last output.
first_line() {
  announce "${@:2}"
  : > endless.log
  "${@:2}" >> endless.log &
  poll grep -q "$1" endless.log
  kill $!
  wait $! || true
  grep -m 1 "$1" endless.log > "$OUTPUT"
}

# background NAME COMMAND: starts it with its output in NAME.out and NAME.log, and its process id in $STARTED.
background() {
  announce "${@:2}" '&'
  : > "$1.out"
  "${@:2}" >> "$1.out" 2>> "$1.log" &
  STARTED=$!
}

is_ready_or_gone() { grep '^ready ' server.out || ! kill -0 "$SERVER"; }

# serve COMMAND: starts a server, and waits for its ready line. Its process id is in $SERVER.
serve() {
  background server "$@"
  SERVER=$STARTED
  poll is_ready_or_gone
  say "$(grep '^ready ' server.out | cut -d ' ' -f 1-3)"
}

# stop [ID]: the manual's "kill %1 && wait %1", by default for the server. The exit code is a result.
stop() {
  local process=${1:-$SERVER} code=0
  announce 'kill && wait'
  kill "$process"
  wait "$process" || code=$?
  echo "exit $code"
}

# The databases that most pages take for granted: shop with three tables, and the empty copy.
create_shop() {
  createdb shop
  createdb copy
  psql -qX -v ON_ERROR_STOP=1 shop <<'SQL'
CREATE TABLE customers (id int PRIMARY KEY, name text NOT NULL, email text);
CREATE TABLE orders (id serial PRIMARY KEY, customer int NOT NULL, price numeric(8, 2) NOT NULL);
CREATE TABLE invoices (id int PRIMARY KEY);
INSERT INTO customers VALUES (7, 'ann', 'ann@example.org'), (8, 'bob', 'bob@example.org');
INSERT INTO orders (customer, price) VALUES (7, 4.50), (7, 2.00), (8, 120.00);
INSERT INTO invoices VALUES (1);
SQL
}

# shop_properties [LINE...]: writes the connector's file that those pages take for granted. A later line wins.
shop_properties() {
  printf '%s\n' name=shop topic.prefix=shop database.hostname=127.0.0.1 "database.port=$PGPORT" \
    database.user=postgres database.dbname=shop table.include.list=public.orders slot.name=shop \
    publication.name=shop "$@" > shop.properties
}

# A data directory of Apache Kafka 4.4, in the folder data.
unpack_kafka_data() {
  tar -xzf "$FILES/kafka-data.tar.gz" --no-same-owner logs
  mv logs data
}
