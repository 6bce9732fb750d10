# Looks up a partition's offset by timestamp, or its earliest or latest offset.
api 2 ListOffsets

request 1-11 flexible 6
  ReplicaId                  int32
  IsolationLevel             int8 2..
  Topics                     []ListOffsetsTopic
    Name                     string
    Partitions               []ListOffsetsPartition
      PartitionIndex         int32
      CurrentLeaderEpoch     int32 4.. = -1
      Timestamp              int64
  TimeoutMs                  int32 10..

response 1-11 flexible 6
  ThrottleTimeMs             int32 2..
  Topics                     []ListOffsetsTopicResponse
    Name                     string
    Partitions               []ListOffsetsPartitionResponse
      PartitionIndex         int32
      ErrorCode              int16
      Timestamp              int64 = -1
      Offset                 int64 = -1
      LeaderEpoch            int32 4.. = -1
