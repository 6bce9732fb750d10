# Adds partitions to a transaction, or verifies that they are already in it.
api 24 AddPartitionsToTxn

request 0-5 flexible 3
  struct Topic
    Name                     string
    Partitions               []int32
  Transactions               []Transaction 4..
    TransactionalId          string
    ProducerId               int64
    ProducerEpoch            int16
    VerifyOnly               bool
    Topics                   []Topic
  V3AndBelowTransactionalId  string ..3
  V3AndBelowProducerId       int64 ..3
  V3AndBelowProducerEpoch    int16 ..3
  V3AndBelowTopics           []Topic ..3

response 0-5 flexible 3
  struct TopicResult
    Name                     string
    ResultsByPartition       []PartitionResult
  struct PartitionResult
    PartitionIndex           int32
    PartitionErrorCode       int16
  ThrottleTimeMs             int32
  ErrorCode                  int16 4..
  ResultsByTransaction       []Result 4..
    TransactionalId          string
    TopicResults             []TopicResult
  ResultsByTopicV3AndBelow   []TopicResult ..3
