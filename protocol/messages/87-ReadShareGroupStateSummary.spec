# Reads a summary of a share group's state, including its start offset, per partition (KIP-932).
api 87 ReadShareGroupStateSummary

request 0-1 flexible 0
  GroupId                    string
  Topics                     []ReadStateSummaryData
    TopicId                  uuid
    Partitions               []PartitionData
      Partition              int32
      LeaderEpoch            int32

response 0-1 flexible 0
  Results                    []ReadStateSummaryResult
    TopicId                  uuid
    Partitions               []PartitionResult
      Partition              int32
      ErrorCode              int16
      ErrorMessage           string? = null
      StateEpoch             int32
      LeaderEpoch            int32
      StartOffset            int64
      DeliveryCompleteCount  int32 1 = -1
