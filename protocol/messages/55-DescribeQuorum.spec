# Describes the leader, voters and observers of the metadata quorum.
api 55 DescribeQuorum

request 0-2 flexible 0
  Topics                     []TopicData
    TopicName                string
    Partitions               []PartitionData
      PartitionIndex         int32
  IncludeProblems            bool tag 10000
  IncludeSettings            bool tag 10001

response 0-2 flexible 0
  struct ReplicaState
    ReplicaId                int32
    ReplicaDirectoryId       uuid 2
    LogEndOffset             int64
    LastFetchTimestamp       int64 1.. = -1
    LastCaughtUpTimestamp    int64 1.. = -1
  ErrorCode                  int16
  ErrorMessage               string? 2
  Topics                     []TopicData
    TopicName                string
    Partitions               []PartitionData
      PartitionIndex         int32
      ErrorCode              int16
      ErrorMessage           string? 2
      LeaderId               int32
      LeaderEpoch            int32
      HighWatermark          int64
      CurrentVoters          []ReplicaState
      Observers              []ReplicaState
  Nodes                      []Node 2
    NodeId                   int32
    Listeners                []Listener
      Name                   string
      Host                   string
      Port                   uint16
  Problems                   []string tag 10000
  Settings                   []string? tag 10001 = null
