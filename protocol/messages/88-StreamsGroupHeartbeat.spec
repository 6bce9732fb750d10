# Joins or leaves a streams group, or keeps the membership alive (KIP-1071).
api 88 StreamsGroupHeartbeat

request 0-1 flexible 0
  struct KeyValue
    Key                      string
    Value                    string
  struct TopicInfo
    Name                     string
    Partitions               int32
    ReplicationFactor        int16
    TopicConfigs             []KeyValue
  struct Endpoint
    Host                     string
    Port                     uint16
  struct TaskOffset
    SubtopologyId            string
    Partition                int32
    Offset                   int64
  struct TaskIds
    SubtopologyId            string
    Partitions               []int32
  GroupId                    string
  MemberId                   string
  MemberEpoch                int32
  EndpointInformationEpoch   int32
  InstanceId                 string? = null
  RackId                     string? = null
  RebalanceTimeoutMs         int32 = -1
  Topology                   TopologyData? = null
    Epoch                    int32
    Subtopologies            []Subtopology
      SubtopologyId          string
      SourceTopics           []string
      SourceTopicRegex       []string
      StateChangelogTopics   []TopicInfo
      RepartitionSinkTopics  []string
      RepartitionSourceTopics []TopicInfo
      CopartitionGroups      []CopartitionGroup
        SourceTopics         []int16
        SourceTopicRegex     []int16
        RepartitionSourceTopics []int16
  ActiveTasks                []TaskIds? = null
  StandbyTasks               []TaskIds? = null
  WarmupTasks                []TaskIds? = null
  ProcessId                  string? = null
  UserEndpoint               Endpoint? = null
  ClientTags                 []KeyValue? = null
  TaskOffsets                []TaskOffset? = null
  TaskEndOffsets             []TaskOffset? = null
  ShutdownApplication        bool

response 0-1 flexible 0
  struct Statu
    StatusCode               int8
    StatusDetail             string
  struct TopicPartition
    Topic                    string
    Partitions               []int32
  struct TaskIds
    SubtopologyId            string
    Partitions               []int32
  struct Endpoint
    Host                     string
    Port                     uint16
  ThrottleTimeMs             int32
  ErrorCode                  int16
  ErrorMessage               string? = null
  MemberId                   string
  MemberEpoch                int32
  HeartbeatIntervalMs        int32
  AcceptableRecoveryLagLegacy int32 0
  TaskOffsetIntervalMs       int32
  AcceptableRecoveryLag      int64 1 = -1
  Status                     []Statu?
  ActiveTasks                []TaskIds? = null
  StandbyTasks               []TaskIds? = null
  WarmupTasks                []TaskIds? = null
  TopologyDescriptionRequired bool 1
  EndpointInformationEpoch   int32
  PartitionsByUserEndpoint   []EndpointToPartitions? = null
    UserEndpoint             Endpoint
    ActivePartitions         []TopicPartition
    StandbyPartitions        []TopicPartition
