# Initializes a share group's state for the given partitions (KIP-932).
api 83 InitializeShareGroupState

request 0-0 flexible 0
  GroupId                    string
  Topics                     []InitializeStateData
    TopicId                  uuid
    Partitions               []PartitionData
      Partition              int32
      StateEpoch             int32
      StartOffset            int64

response 0-0 flexible 0
  Results                    []InitializeStateResult
    TopicId                  uuid
    Partitions               []PartitionResult
      Partition              int32
      ErrorCode              int16
      ErrorMessage           string? = null
