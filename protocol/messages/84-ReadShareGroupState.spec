# Reads a share group's state for the given partitions (KIP-932).
api 84 ReadShareGroupState

request 0-0 flexible 0
  GroupId                    string
  Topics                     []ReadStateData
    TopicId                  uuid
    Partitions               []PartitionData
      Partition              int32
      LeaderEpoch            int32

response 0-0 flexible 0
  Results                    []ReadStateResult
    TopicId                  uuid
    Partitions               []PartitionResult
      Partition              int32
      ErrorCode              int16
      ErrorMessage           string? = null
      StateEpoch             int32
      StartOffset            int64
      StateBatches           []StateBatch
        FirstOffset          int64
        LastOffset           int64
        DeliveryState        int8
        DeliveryCount        int16
