# Begins a metadata transaction: the records after it take effect together when it ends. Record type 23 of __cluster_metadata.
record BeginTransactionRecord

versions 0 flexible 0
  Name                       string? tag 0 = null
