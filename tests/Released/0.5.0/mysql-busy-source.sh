#!/usr/bin/env bash
# The manual's four privileges copy a table without a key from a MySQL that is never between two commits.
# Needs: postgres psql mysqld
source "$(dirname "$0")/files/common.bash"

options=(--no-defaults "--datadir=$PWD/mysql-data" "--tmpdir=$PWD" "--user=$(id -un)" --innodb-redo-log-capacity=8M)
mysqld "${options[@]}" --initialize-insecure > install.log 2>&1
mysqld "${options[@]}" "--socket=$PWD/socket" "--port=$OTHER_PORT" --bind-address=127.0.0.1 --mysqlx=OFF \
  --server-id=1 --log-bin=binlog --gtid-mode=ON --enforce-gtid-consistency=ON > mysql.log 2>&1 &
client=$(dirname "$(command -v mysqld)")/mysql # another one on the PATH may be MariaDB's
root() { "$client" --no-defaults "--socket=$PWD/socket" --user=root -NB "$@"; }
poll root -e "CREATE DATABASE shop"
root shop -e "CREATE TABLE log (n int); CREATE DATABASE other; CREATE TABLE other.stop (n int);
  CREATE USER cdc IDENTIFIED BY 'secret'; GRANT SELECT, RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO cdc"
root other --delimiter=// -e "CREATE PROCEDURE writes() WHILE NOT EXISTS (TABLE other.stop) DO
  INSERT INTO shop.log VALUES (1); DO SLEEP(0.002); END WHILE"
createdb copy

writers=()
for _ in {1..8}; do
  root other -e "CALL writes()" &
  writers+=($!)
done

# A session that owns a GTID looks like a commit in progress, so no chance pause of the writers helps.
exec 3> >(root > owner.log 2>&1)
echo "SET gtid_next = '11111111-1111-1111-1111-111111111111:1';" >&3
poll prints 1 root -e "SELECT @@GLOBAL.gtid_owned LIKE '%11111111-1111-%'"

serve millrace server --data ./data
run timeout 40 millrace replicate "mysql://cdc:secret@127.0.0.1:$OTHER_PORT/shop" "$COPY"
echo quit >&3
root -e "INSERT INTO other.stop VALUES (1)"
wait "${writers[@]}"
run millrace pipeline verify shop
stop
