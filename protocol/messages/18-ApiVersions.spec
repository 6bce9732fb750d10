# Lists the APIs and versions that the broker supports.
api 18 ApiVersions

request 0-5 flexible 3
  ClientSoftwareName         string 3..
  ClientSoftwareVersion      string 3..
  ClusterId                  string? 5 = null
  NodeId                     int32 5 = -1

response 0-5 flexible 3
  ErrorCode                  int16
  ApiKeys                    []ApiVersion
    ApiKey                   int16
    MinVersion               int16
    MaxVersion               int16
  ThrottleTimeMs             int32 1..
  SupportedFeatures          []SupportedFeatureKey 3.. tag 0
    Name                     string
    MinVersion               int16
    MaxVersion               int16
  FinalizedFeaturesEpoch     int64 3.. tag 1 = -1
  FinalizedFeatures          []FinalizedFeatureKey 3.. tag 2
    Name                     string
    MaxVersionLevel          int16
    MinVersionLevel          int16
  ZkMigrationReady           bool 3.. tag 3
