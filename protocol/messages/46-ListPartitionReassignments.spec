# Lists the partition reassignments in progress.
api 46 ListPartitionReassignments

request 0-0 flexible 0
  TimeoutMs                  int32 = 60000
  Topics                     []Topic? = null
    Name                     string
    PartitionIndexes         []int32
  IncludeLeaderless          bool tag 10100

response 0-0 flexible 0
  ThrottleTimeMs             int32
  ErrorCode                  int16
  ErrorMessage               string?
  Topics                     []OngoingTopicReassignment
    Name                     string
    Partitions               []OngoingPartitionReassignment
      PartitionIndex         int32
      Replicas               []int32
      AddingReplicas         []int32
      RemovingReplicas       []int32
  Leaderless                 []LeaderlessPartition tag 10100
    Topic                    string
    PartitionIndex           int32
    WaitsFor                 []int32
    BestReplica              int32
    Replicas                 []LeaderlessReplica
      BrokerId               int32
      WasInSync              bool
      LastEpoch              int32
      EndOffset              int64
