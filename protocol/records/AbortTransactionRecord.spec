# Aborts a metadata transaction: its records are discarded. Record type 25 of __cluster_metadata.
record AbortTransactionRecord

versions 0 flexible 0
  Reason                     string? tag 0 = null
