#!/usr/bin/env bash
# The digests and the versions of MySQL's types, as in values-row-ids and values-history.
# Needs: python3 curl mysqld clickhouse
source "$(dirname "$0")/files/values.bash"

options=(--no-defaults "--datadir=$PWD/mysql-data" "--tmpdir=$PWD" "--user=$(id -un)" --innodb-redo-log-capacity=8M)
mysqld "${options[@]}" --initialize-insecure > install.log 2>&1
mysqld "${options[@]}" "--socket=$PWD/socket" "--port=$OTHER_PORT" --bind-address=127.0.0.1 --mysqlx=OFF \
  --server-id=1 --log-bin=binlog --gtid-mode=ON --enforce-gtid-consistency=ON > mysql.log 2>&1 &
client=$(dirname "$(command -v mysqld)")/mysql # another one on the PATH may be MariaDB's
root() { "$client" --no-defaults "--socket=$PWD/socket" --user=root --default-character-set=utf8mb4 -NB "$@"; }
poll root -e "CREATE DATABASE shop CHARACTER SET utf8mb4"
first=$(assignments_of mysql-types.txt 1) second=$(assignments_of mysql-types.txt 2)
root shop <<SQL
CREATE USER cdc IDENTIFIED BY 'secret';
GRANT SELECT, RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO cdc;
CREATE TABLE keyless (label text $(columns_of mysql-types.txt));
CREATE TABLE versions (id int PRIMARY KEY $(columns_of mysql-types.txt));
$(inserts_of mysql-types.txt keyless)
INSERT INTO versions (id) VALUES (1), (2), (3);
UPDATE versions SET $first WHERE id = 1;
UPDATE versions SET $second WHERE id = 2;
SQL

serve millrace server --data ./data
to_clickhouse "mysql://cdc:secret@127.0.0.1:$OTHER_PORT/shop" --no-topics --row-ids --mode versions=history
root shop <<SQL
$(inserts_of mysql-types.txt keyless)
UPDATE versions SET $second WHERE id = 1;
DELETE FROM versions WHERE id = 2;
UPDATE versions SET $first WHERE id = 3;
UPDATE versions SET id = 4 WHERE id = 3;
SQL
run millrace pipeline wait lake
show clickhouse "SELECT label, _row_hash, uniqExact(_row_id) FROM keyless FINAL GROUP BY ALL ORDER BY ALL"
versions_in_clickhouse versions
