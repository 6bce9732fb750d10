# Joins or leaves a share group, or keeps the membership alive (KIP-932).
api 76 ShareGroupHeartbeat

request 1-1 flexible 1
  GroupId                    string
  MemberId                   string
  MemberEpoch                int32
  RackId                     string? = null
  SubscribedTopicNames       []string? = null

response 1-1 flexible 1
  struct TopicPartition
    TopicId                  uuid
    Partitions               []int32
  ThrottleTimeMs             int32
  ErrorCode                  int16
  ErrorMessage               string? = null
  MemberId                   string? = null
  MemberEpoch                int32
  HeartbeatIntervalMs        int32
  Assignment                 AssignmentData? = null
    TopicPartitions          []TopicPartition
