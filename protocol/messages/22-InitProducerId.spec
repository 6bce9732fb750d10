# Allocates a producer id, or fences the previous producer of a transactional id.
api 22 InitProducerId

request 0-6 flexible 2 stable 5
  TransactionalId            string?
  TransactionTimeoutMs       int32
  ProducerId                 int64 3.. = -1
  ProducerEpoch              int16 3.. = -1
  Enable2Pc                  bool 6
  KeepPreparedTxn            bool 6

response 0-6 flexible 2
  ThrottleTimeMs             int32
  ErrorCode                  int16
  ProducerId                 int64 = -1
  ProducerEpoch              int16
  OngoingTxnProducerId       int64 6 = -1
  OngoingTxnProducerEpoch    int16 6 = -1
