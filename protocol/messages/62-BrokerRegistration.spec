# Registers a broker with the controller, which assigns it a broker epoch.
api 62 BrokerRegistration

request 0-4 flexible 0
  BrokerId                   int32
  ClusterId                  string
  IncarnationId              uuid
  Listeners                  []Listener
    Name                     string
    Host                     string
    Port                     uint16
    SecurityProtocol         int16
  Features                   []Feature
    Name                     string
    MinSupportedVersion      int16
    MaxSupportedVersion      int16
  Rack                       string?
  IsMigratingZkBroker        bool 1..
  LogDirs                    []uuid 2..
  PreviousBrokerEpoch        int64 3.. = -1
  FormerIncarnations         []uuid? tag 10100 = null
  WasCleanShutdown           bool tag 10101
  StoredMetadataOffset       int64 tag 10102 = -1

response 0-4 flexible 0
  ThrottleTimeMs             int32
  ErrorCode                  int16
  BrokerEpoch                int64 = -1
