# The transaction state of a transactional id.
record TransactionLogValue

versions 0-1 flexible 1
  ProducerId                 int64
  PreviousProducerId         int64 1 tag 0 = -1
  NextProducerId             int64 1 tag 1 = -1
  ProducerEpoch              int16
  NextProducerEpoch          int16 1 tag 3 = -1
  TransactionTimeoutMs       int32
  TransactionStatus          int8
  TransactionPartitions      []PartitionsSchema?
    Topic                    string
    PartitionIds             []int32
  TransactionLastUpdateTimestampMs int64
  TransactionStartTimestampMs int64
  ClientTransactionVersion   int16 1 tag 2
