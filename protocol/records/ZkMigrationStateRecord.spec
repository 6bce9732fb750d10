# The state of a migration from ZooKeeper. Record type 21 of __cluster_metadata.
record ZkMigrationStateRecord

versions 0 flexible 0
  ZkMigrationState           int8
