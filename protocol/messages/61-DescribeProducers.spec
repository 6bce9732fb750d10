# Lists the producers that wrote to partitions, and their open transactions.
api 61 DescribeProducers

request 0-0 flexible 0
  Topics                     []TopicRequest
    Name                     string
    PartitionIndexes         []int32

response 0-0 flexible 0
  ThrottleTimeMs             int32
  Topics                     []TopicResponse
    Name                     string
    Partitions               []PartitionResponse
      PartitionIndex         int32
      ErrorCode              int16
      ErrorMessage           string? = null
      ActiveProducers        []ProducerState
        ProducerId           int64
        ProducerEpoch        int32
        LastSequence         int32 = -1
        LastTimestamp        int64 = -1
        CoordinatorEpoch     int32
        CurrentTxnStartOffset int64 = -1
