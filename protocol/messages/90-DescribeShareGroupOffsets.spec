# Returns the start offsets of share groups, per partition (KIP-932).
api 90 DescribeShareGroupOffsets

request 0-1 flexible 0
  Groups                     []Group
    GroupId                  string
    Topics                   []Topic?
      TopicName              string
      Partitions             []int32

response 0-1 flexible 0
  ThrottleTimeMs             int32
  Groups                     []Group
    GroupId                  string
    Topics                   []Topic
      TopicName              string
      TopicId                uuid
      Partitions             []Partition
        PartitionIndex       int32
        StartOffset          int64
        LeaderEpoch          int32
        Lag                  int64 1 = -1
        ErrorCode            int16
        ErrorMessage         string? = null
    ErrorCode                int16
    ErrorMessage             string? = null
