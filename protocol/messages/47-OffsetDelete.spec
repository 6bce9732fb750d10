# Deletes a group's committed offsets for the given partitions.
api 47 OffsetDelete

request 0-0
  GroupId                    string
  Topics                     []Topic
    Name                     string
    Partitions               []Partition
      PartitionIndex         int32

response 0-0
  ErrorCode                  int16
  ThrottleTimeMs             int32
  Topics                     []Topic
    Name                     string
    Partitions               []Partition
      PartitionIndex         int32
      ErrorCode              int16
