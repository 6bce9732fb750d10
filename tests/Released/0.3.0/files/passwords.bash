# shellcheck shell=bash
# Gives the databases shop and copy users with different passwords. $FROM and $TO are their URLs without those.
require_passwords() {
  psql -qX -v ON_ERROR_STOP=1 shop -c "CREATE ROLE reader LOGIN REPLICATION PASSWORD 'first';
    CREATE ROLE writer LOGIN PASSWORD 'second'; GRANT SET ON PARAMETER session_replication_role TO writer;
    ALTER DATABASE shop OWNER TO reader; ALTER TABLE orders OWNER TO reader; ALTER DATABASE copy OWNER TO writer"
  local file rules
  file=$(psql -AtXc 'SHOW hba_file')
  rules=$(< "$file")
  printf '%s\n' 'host all reader,writer 127.0.0.1/32 scram-sha-256' "$rules" > "$file"
  psql -qXc 'SELECT pg_reload_conf()' >&2
  FROM=${SHOP/postgres@/reader@} TO=${COPY/postgres@/writer@}
}
