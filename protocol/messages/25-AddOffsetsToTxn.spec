# Adds a group's offsets to a transaction.
api 25 AddOffsetsToTxn

request 0-4 flexible 3
  TransactionalId            string
  ProducerId                 int64
  ProducerEpoch              int16
  GroupId                    string

response 0-4 flexible 3
  ThrottleTimeMs             int32
  ErrorCode                  int16
