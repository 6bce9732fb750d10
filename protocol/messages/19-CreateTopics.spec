# Creates topics.
api 19 CreateTopics

request 2-7 flexible 5
  Topics                     []CreatableTopic
    Name                     string
    NumPartitions            int32
    ReplicationFactor        int16
    Assignments              []CreatableReplicaAssignment
      PartitionIndex         int32
      BrokerIds              []int32
    Configs                  []CreatableTopicConfig
      Name                   string
      Value                  string?
    RestoredId               uuid 7 tag 10000
    RestoredEpoch            int32 7 tag 10001
  TimeoutMs                  int32 = 60000
  ValidateOnly               bool

response 2-7 flexible 5
  ThrottleTimeMs             int32
  Topics                     []CreatableTopicResult
    Name                     string
    TopicId                  uuid 7
    ErrorCode                int16
    ErrorMessage             string?
    TopicConfigErrorCode     int16 5.. tag 0
    NumPartitions            int32 5.. = -1
    ReplicationFactor        int16 5.. = -1
    Configs                  []CreatableTopicConfigs? 5..
      Name                   string
      Value                  string?
      ReadOnly               bool
      ConfigSource           int8 = -1
      IsSensitive            bool
