# Joins or leaves a consumer group, or keeps the membership alive (KIP-848).
api 68 ConsumerGroupHeartbeat

request 0-1 flexible 0
  GroupId                    string
  MemberId                   string
  MemberEpoch                int32
  InstanceId                 string? = null
  RackId                     string? = null
  RebalanceTimeoutMs         int32 = -1
  SubscribedTopicNames       []string? = null
  SubscribedTopicRegex       string? 1 = null
  ServerAssignor             string? = null
  TopicPartitions            []TopicPartition? = null
    TopicId                  uuid
    Partitions               []int32

response 0-1 flexible 0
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
