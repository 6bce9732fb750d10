# shellcheck shell=bash disable=SC2034 # the scripts use the variables
# What the scripts named values-* share. Each value reaches its target twice: by the first copy, and by the log.
source "$(dirname "${BASH_SOURCE[0]}")/common.bash"
KEY=(--pseudonym-key "\${file:$PWD/keys/research}")

serve_with_key() {
  mkdir keys
  printf 0123456789abcdef0123456789abcdef > keys/research
  serve millrace server --data ./data --set config.providers=file --set "config.providers.file.param.allowed.paths=$PWD/keys"
}

in_shop() { psql -qX -v ON_ERROR_STOP=1 shop "$@"; }

clickhouse() { curl -sS --fail-with-body -u admin:secret "http://127.0.0.1:$CLICKHOUSE_PORT/?database=copy" --data-binary "$1"; }

# to_clickhouse SOURCE OPTION...: creates the pipeline 'lake'. Its command has a port that differs, and is no result.
to_clickhouse() {
  announce replicate to ClickHouse "${@:2}"
  capture millrace replicate "$1" "clickhouse://admin:secret@127.0.0.1:$CLICKHOUSE_PORT/copy?sslmode=disable" --name lake "${@:2}"
  echo "exit $CODE"
}

# The functions below read a list of types, whose lines are TYPE|LITERAL|LITERAL. The column of line N is cN.

# columns_of LIST: the definitions of all columns, each after a comma.
columns_of() {
  local n=0 type
  while IFS='|' read -r type _; do printf ', c%d %s' $((++n)) "$type"; done < "$OWN_FILES/$1"
}

# assignments_of LIST 1|2: gives all columns their first or second value, for an UPDATE.
assignments_of() {
  local n=0 parts
  while IFS='|' read -r -a parts; do printf 'c%d = %s\n' $((++n)) "${parts[$2]}"; done < "$OWN_FILES/$1" | paste -sd ,
}

# inserts_of LIST TABLE: a row for each value, in which the other columns are NULL. Its label names the column.
inserts_of() {
  local n=0 first second
  while IFS='|' read -r _ first second; do
    printf "INSERT INTO %s (label, c%d) VALUES ('c%02d first', %s), ('c%02d second', %s);\n" "$2" $((++n)) $n "$first" $n "$second"
  done < "$OWN_FILES/$1"
}

# versions_in_clickhouse TABLE: the types, and each version without its times, are results.
versions_in_clickhouse() {
  show clickhouse "SELECT name, type FROM system.columns WHERE database = 'copy' AND table = '$1' ORDER BY position"
  show clickhouse "SELECT * EXCEPT (_valid_from, _valid_to, _change_id, _version) FROM $1 FINAL ORDER BY id, _valid_to"
}
