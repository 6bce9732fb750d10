# A streams group member's identity and its endpoint for interactive queries.
record StreamsGroupMemberMetadataValue

versions 0 flexible 0
  struct Endpoint
    Host                     string
    Port                     uint16
  struct KeyValue
    Key                      string
    Value                    string
  InstanceId                 string?
  RackId                     string?
  ClientId                   string
  ClientHost                 string
  RebalanceTimeoutMs         int32 = -1
  TopologyEpoch              int32
  ProcessId                  string
  UserEndpoint               Endpoint? = null
  ClientTags                 []KeyValue
