# A broker registered, with its endpoints, supported features and log directories. Record type 0 of __cluster_metadata.
record RegisterBrokerRecord

versions 0-4 flexible 0
  BrokerId                   int32
  IsMigratingZkBroker        bool 2..
  IncarnationId              uuid
  BrokerEpoch                int64
  EndPoints                  []BrokerEndpoint
    Name                     string
    Host                     string
    Port                     uint16
    SecurityProtocol         int16
  Features                   []BrokerFeature
    Name                     string
    MinSupportedVersion      int16
    MaxSupportedVersion      int16
  Rack                       string?
  Fenced                     bool = true
  InControlledShutdown       bool 1..
  LogDirs                    []uuid 3.. tag 0
  CordonedLogDirs            []uuid? 4 tag 1 = null
