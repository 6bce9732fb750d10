# Renews a broker's session with the controller, and asks to be fenced, unfenced or shut down.
api 63 BrokerHeartbeat

request 0-2 flexible 0
  BrokerId                   int32
  BrokerEpoch                int64 = -1
  CurrentMetadataOffset      int64
  WantFence                  bool
  WantShutDown               bool
  OfflineLogDirs             []uuid 1.. tag 0
  CordonedLogDirs            []uuid? 2 tag 1 = null
  Problems                   []string tag 10000
  Responsiveness             int8 tag 10001
  ReplicaLogs                []ReplicaLog? tag 10100 = null
    TopicId                  uuid
    PartitionIndex           int32
    LeaderEpoch              int32
    EndOffset                int64
    HighWatermark            int64
    IsIncomplete             bool
    Epochs                   []EpochEnd
      Epoch                  int32
      EndOffset              int64

response 0-2 flexible 0
  ThrottleTimeMs             int32
  ErrorCode                  int16
  IsCaughtUp                 bool
  IsFenced                   bool = true
  ShouldShutDown             bool
