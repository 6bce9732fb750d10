# Deletes a share group's state for the given partitions (KIP-932).
api 86 DeleteShareGroupState

request 0-0 flexible 0
  GroupId                    string
  Topics                     []DeleteStateData
    TopicId                  uuid
    Partitions               []PartitionData
      Partition              int32

response 0-0 flexible 0
  Results                    []DeleteStateResult
    TopicId                  uuid
    Partitions               []PartitionResult
      Partition              int32
      ErrorCode              int16
      ErrorMessage           string? = null
