#!/usr/bin/env bash
# A cutover from MariaDB with the manual's four privileges, and with objects that PostgreSQL does not get.
# Needs: postgres psql mariadb-install-db
export MILLRACE_COMPATIBILITY=0.3
source "$(dirname "$0")/files/common.bash"

base=$(dirname "$(command -v mariadb-install-db)")/..
options=(--no-defaults "--basedir=$base" "--datadir=$PWD/maria" "--tmpdir=$PWD" "--user=$(id -un)"
  --innodb-log-file-size=8M)
mariadb-install-db "${options[@]}" --auth-root-authentication-method=normal --skip-test-db > install.log 2>&1
"$base/sbin/mariadbd" "${options[@]}" "--socket=$PWD/socket" "--port=$OTHER_PORT" --bind-address=127.0.0.1 \
  --log-bin=binlog --server-id=1 --binlog-format=ROW --character-set-server=utf8mb4 > maria.log 2>&1 &
maria() { mariadb --no-defaults "--socket=$PWD/socket" --user=root -e "$1"; }
poll maria "CREATE DATABASE shop"
maria "USE shop; CREATE TABLE orders (id int AUTO_INCREMENT PRIMARY KEY, item varchar(9), FULLTEXT (item));
  INSERT INTO orders (item) VALUES ('tea'); CREATE VIEW items AS SELECT item FROM orders;
  CREATE USER cdc IDENTIFIED BY 'secret'; GRANT SELECT, RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO cdc"
createdb copy

serve millrace server --data ./data
run millrace replicate "mariadb://cdc:secret@127.0.0.1:$OTHER_PORT/shop" "$COPY"
run millrace pipeline cutover shop
show psql copy -qAtc "INSERT INTO orders (item) VALUES ('jam') RETURNING id"
