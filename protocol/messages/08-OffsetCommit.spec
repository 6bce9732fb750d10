# Commits a group's offsets.
api 8 OffsetCommit

request 2-10 flexible 8
  GroupId                    string
  GenerationIdOrMemberEpoch  int32 = -1
  MemberId                   string
  GroupInstanceId            string? 7.. = null
  RetentionTimeMs            int64 ..4 = -1
  Topics                     []Topic
    Name                     string ..9
    TopicId                  uuid 10
    Partitions               []Partition
      PartitionIndex         int32
      CommittedOffset        int64
      CommittedLeaderEpoch   int32 6.. = -1
      CommittedMetadata      string?

response 2-10 flexible 8
  ThrottleTimeMs             int32 3..
  Topics                     []Topic
    Name                     string ..9
    TopicId                  uuid 10
    Partitions               []Partition
      PartitionIndex         int32
      ErrorCode              int16
