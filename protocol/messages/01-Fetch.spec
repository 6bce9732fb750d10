# Reads record batches from partitions, optionally waiting for data to arrive.
api 1 Fetch recycled

request 4-18 flexible 12
  ClusterId                  string? 12.. tag 0 = null
  ReplicaId                  int32 ..14 = -1
  ReplicaState               FetchReplica 15.. tag 1
    ReplicaId                int32 = -1
    ReplicaEpoch             int64 = -1
  IsStalled                  bool 18 tag 10000
  MaxWaitMs                  int32
  MinBytes                   int32
  MaxBytes                   int32 = 0x7fffffff
  IsolationLevel             int8
  SessionId                  int32 7..
  SessionEpoch               int32 7.. = -1
  Topics                     []FetchTopic
    Topic                    string ..12
    TopicId                  uuid 13..
    Partitions               []FetchPartition
      Partition              int32
      CurrentLeaderEpoch     int32 9.. = -1
      FetchOffset            int64
      LastFetchedEpoch       int32 12.. = -1
      LogStartOffset         int64 5.. = -1
      PartitionMaxBytes      int32
      ReplicaDirectoryId     uuid 17.. tag 0
      HighWatermark          int64 18 tag 1 = 9223372036854775807
      WasCorrupt             bool 18 tag 10000
      DigestEndOffset        int64 18 tag 10001 = -1
  ForgottenTopicsData        []ForgottenTopic 7..
    Topic                    string ..12
    TopicId                  uuid 13..
    Partitions               []int32
  RackId                     string 11..

response 4-18 flexible 12
  ThrottleTimeMs             int32
  ErrorCode                  int16 7..
  SessionId                  int32 7..
  Responses                  []FetchableTopicResponse
    Topic                    string ..12
    TopicId                  uuid 13..
    Partitions               []PartitionData
      PartitionIndex         int32
      ErrorCode              int16
      HighWatermark          int64
      LastStableOffset       int64 = -1
      LogStartOffset         int64 5.. = -1
      DivergingEpoch         EpochEndOffset 12.. tag 0
        Epoch                int32 = -1
        EndOffset            int64 = -1
      CurrentLeader          LeaderIdAndEpoch 12.. tag 1
        LeaderId             int32 = -1
        LeaderEpoch          int32 = -1
      SnapshotId             SnapshotId 12.. tag 2
        EndOffset            int64 = -1
        Epoch                int32 = -1
      AbortedTransactions    []AbortedTransaction?
        ProducerId           int64
        FirstOffset          int64
      PreferredReadReplica   int32 11.. = -1
      Records                records?
      RemovedBelow           int64 18 tag 10000 = -1
      Removals               int32 18 tag 10001
      DamageEndOffset        int64 18 tag 10002 = -1
      DamageLeaderEpoch      int32 18 tag 10003 = -1
      VerifiedEndOffset      int64 18 tag 10004 = -1
      Digest                 int64 18 tag 10005 = -1
  NodeEndpoints              []NodeEndpoint 16.. tag 0
    NodeId                   int32
    Host                     string
    Port                     int32
    Rack                     string? = null
