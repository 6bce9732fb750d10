# A partition's replicas, leader and epochs. Record type 3 of __cluster_metadata.
record PartitionRecord

versions 0-2 flexible 0
  PartitionId                int32 = -1
  TopicId                    uuid
  Replicas                   []int32
  Isr                        []int32
  RemovingReplicas           []int32
  AddingReplicas             []int32
  Leader                     int32 = -1
  LeaderRecoveryState        int8 tag 0
  LeaderEpoch                int32 = -1
  PartitionEpoch             int32 = -1
  Directories                []uuid 1..
  EligibleLeaderReplicas     []int32? 2 tag 1 = null
  LastKnownElr               []int32? 2 tag 2 = null
  AwaitsAllLogs              bool tag 10100
  UncleanLeaderEpoch         int32 tag 10101 = -1
