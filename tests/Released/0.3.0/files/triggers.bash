# shellcheck shell=bash
# The orders with a trigger that sets the note at each update. The target's user owns its database.
create_stamped_orders() {
  create_orders
  psql -qX -v ON_ERROR_STOP=1 shop <<'SQL'
CREATE FUNCTION stamp() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN NEW.note = 'changed'; RETURN NEW; END$$;
CREATE TRIGGER stamp BEFORE UPDATE ON orders FOR EACH ROW EXECUTE FUNCTION stamp();
CREATE ROLE loader LOGIN;
GRANT SET ON PARAMETER session_replication_role TO loader;
ALTER DATABASE copy OWNER TO loader;
SQL
  COPY=${COPY/postgres@/loader@}
}
