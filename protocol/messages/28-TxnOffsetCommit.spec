# Commits a group's offsets as part of a transaction.
api 28 TxnOffsetCommit

request 0-6 flexible 3
  TransactionalId            string
  GroupId                    string
  ProducerId                 int64
  ProducerEpoch              int16
  GenerationIdOrMemberEpoch  int32 3.. = -1
  MemberId                   string 3..
  GroupInstanceId            string? 3.. = null
  Topics                     []Topic
    Name                     string ..5
    TopicId                  uuid 6
    Partitions               []Partition
      PartitionIndex         int32
      CommittedOffset        int64
      CommittedLeaderEpoch   int32 2.. = -1
      CommittedMetadata      string?

response 0-6 flexible 3
  ThrottleTimeMs             int32
  Topics                     []Topic
    Name                     string ..5
    TopicId                  uuid 6
    Partitions               []Partition
      PartitionIndex         int32
      ErrorCode              int16
