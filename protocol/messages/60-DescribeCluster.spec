# Describes the cluster and its brokers.
api 60 DescribeCluster

request 0-2 flexible 0
  IncludeClusterAuthorizedOperations bool
  EndpointType               int8 1.. = 1
  IncludeFencedBrokers       bool 2
  IncludeProblems            bool tag 10000
  RecoveryAction             int8 tag 10100
  RecoverySource             int32 tag 10101

response 0-2 flexible 0
  ThrottleTimeMs             int32
  ErrorCode                  int16
  ErrorMessage               string? = null
  EndpointType               int8 1.. = 1
  ClusterId                  string
  ControllerId               int32 = -1
  Brokers                    []DescribeClusterBroker
    BrokerId                 int32
    Host                     string
    Port                     int32
    Rack                     string? = null
    IsFenced                 bool 2
  ClusterAuthorizedOperations int32 = -2147483648
  Problems                   []string tag 10000
  Recovery                   bytes tag 10100
