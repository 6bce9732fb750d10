# Triggers a leader election for partitions.
api 43 ElectLeaders

request 0-2 flexible 2
  ElectionType               int8 1..
  TopicPartitions            []TopicPartition?
    Topic                    string
    Partitions               []int32
  TimeoutMs                  int32 = 60000

response 0-2 flexible 2
  ThrottleTimeMs             int32
  ErrorCode                  int16 1..
  ReplicaElectionResults     []ReplicaElectionResult
    Topic                    string
    PartitionResult          []PartitionResultData
      PartitionId            int32
      ErrorCode              int16
      ErrorMessage           string?
