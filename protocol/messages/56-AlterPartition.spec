# A partition's leader asks the controller to change the in-sync replicas.
api 56 AlterPartition

request 2-3 flexible 2
  BrokerId                   int32
  BrokerEpoch                int64 = -1
  Topics                     []TopicData
    TopicId                  uuid
    Partitions               []PartitionData
      PartitionIndex         int32
      LeaderEpoch            int32
      NewIsr                 []int32 2
      NewIsrWithEpochs       []BrokerState 3
        BrokerId             int32
        BrokerEpoch          int64 = -1
      LeaderRecoveryState    int8
      PartitionEpoch         int32
      StaysInSync            bool 3 tag 10000

response 2-3 flexible 2
  ThrottleTimeMs             int32
  ErrorCode                  int16
  Topics                     []TopicData
    TopicId                  uuid
    Partitions               []PartitionData
      PartitionIndex         int32
      ErrorCode              int16
      LeaderId               int32
      LeaderEpoch            int32
      Isr                    []int32
      LeaderRecoveryState    int8
      PartitionEpoch         int32
