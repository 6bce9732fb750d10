# Writes a share group's state for the given partitions (KIP-932).
api 85 WriteShareGroupState

request 0-1 flexible 0
  GroupId                    string
  Topics                     []WriteStateData
    TopicId                  uuid
    Partitions               []PartitionData
      Partition              int32
      StateEpoch             int32
      LeaderEpoch            int32
      StartOffset            int64
      DeliveryCompleteCount  int32 1 = -1
      StateBatches           []StateBatch
        FirstOffset          int64
        LastOffset           int64
        DeliveryState        int8
        DeliveryCount        int16

response 0-1 flexible 0
  Results                    []WriteStateResult
    TopicId                  uuid
    Partitions               []PartitionResult
      Partition              int32
      ErrorCode              int16
      ErrorMessage           string? = null
