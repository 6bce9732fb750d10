# A broker was fenced, unfenced, or began a controlled shutdown. Record type 17 of __cluster_metadata.
record BrokerRegistrationChangeRecord

versions 0-3 flexible 0
  BrokerId                   int32
  BrokerEpoch                int64
  Fenced                     int8 tag 0
  InControlledShutdown       int8 1.. tag 1
  LogDirs                    []uuid 2.. tag 2
  CordonedLogDirs            []uuid? 3 tag 3 = null
