# Commits a metadata transaction: its records take effect. Record type 24 of __cluster_metadata.
record EndTransactionRecord

versions 0 flexible 0
