# shellcheck shell=bash
# A MariaDB server for one script, on the port of the second database.

maria() { mariadb --no-defaults "--socket=$PWD/socket" --user=root -NBe "$1"; }

# Starts it with the empty database copy, which the user loader owns.
start_mariadb() {
  local base options
  base=$(dirname "$(command -v mariadb-install-db)")/..
  options=(--no-defaults "--basedir=$base" "--datadir=$PWD/maria" "--tmpdir=$PWD" "--user=$(id -un)"
    --innodb-log-file-size=8M)
  mariadb-install-db "${options[@]}" --auth-root-authentication-method=normal --skip-test-db > install.log 2>&1
  "$base/sbin/mariadbd" "${options[@]}" "--socket=$PWD/socket" "--port=$OTHER_PORT" --bind-address=127.0.0.1 \
    --character-set-server=utf8mb4 > maria.log 2>&1 &
  poll maria "CREATE DATABASE copy"
  maria "CREATE USER loader IDENTIFIED BY 'secret'; GRANT ALL ON copy.* TO loader"
}
