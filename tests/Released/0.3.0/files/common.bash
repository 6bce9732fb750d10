# shellcheck shell=bash
# What the scripts of this release share. The functions that print results are those of 0.5.0, which never change.
source "$(dirname "${BASH_SOURCE[0]}")/../../0.5.0/files/common.bash"

# The database shop with three orders, and the empty database copy.
create_orders() {
  createdb shop
  createdb copy
  psql -qX -v ON_ERROR_STOP=1 shop -c "CREATE TABLE orders (id serial PRIMARY KEY, item text, note text);
    INSERT INTO orders (item) VALUES ('tea'), ('jam'), ('egg')"
}
