# Sets a share group's start offsets for the given partitions (KIP-932).
api 91 AlterShareGroupOffsets

request 0-0 flexible 0
  GroupId                    string
  Topics                     []Topic
    TopicName                string
    Partitions               []Partition
      PartitionIndex         int32
      StartOffset            int64

response 0-0 flexible 0
  ThrottleTimeMs             int32
  ErrorCode                  int16
  ErrorMessage               string? = null
  Responses                  []Topic
    TopicName                string
    TopicId                  uuid
    Partitions               []Partition
      PartitionIndex         int32
      ErrorCode              int16
      ErrorMessage           string? = null
