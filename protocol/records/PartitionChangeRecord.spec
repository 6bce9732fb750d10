# The changed fields of a partition; setting the leader starts a new leader epoch. Record type 5 of __cluster_metadata.
record PartitionChangeRecord

versions 0-2 flexible 0
  PartitionId                int32 = -1
  TopicId                    uuid
  Isr                        []int32? tag 0 = null
  Leader                     int32 tag 1 = -2
  Replicas                   []int32? tag 2 = null
  RemovingReplicas           []int32? tag 3 = null
  AddingReplicas             []int32? tag 4 = null
  LeaderRecoveryState        int8 tag 5 = -1
  Directories                []uuid? 1.. tag 8 = null
  EligibleLeaderReplicas     []int32? 2 tag 6 = null
  LastKnownElr               []int32? 2 tag 7 = null
  AwaitsAllLogs              int8 tag 10100 = -1
  UncleanLeaderEpoch         int32 tag 10101 = -1
