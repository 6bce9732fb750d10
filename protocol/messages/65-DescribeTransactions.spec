# Describes the state of transactions.
api 65 DescribeTransactions

request 0-0 flexible 0
  TransactionalIds           []string

response 0-0 flexible 0
  ThrottleTimeMs             int32
  TransactionStates          []TransactionStateData
    ErrorCode                int16
    TransactionalId          string
    TransactionState         string
    TransactionTimeoutMs     int32
    TransactionStartTimeMs   int64
    ProducerId               int64
    ProducerEpoch            int16
    Topics                   []TopicData
      Topic                  string
      Partitions             []int32
