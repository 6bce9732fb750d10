# Joins a classic group and waits for its next generation.
api 11 JoinGroup

request 0-9 flexible 6
  GroupId                    string
  SessionTimeoutMs           int32
  RebalanceTimeoutMs         int32 1.. = -1
  MemberId                   string
  GroupInstanceId            string? 5.. = null
  ProtocolType               string
  Protocols                  []Protocol
    Name                     string
    Metadata                 bytes
  Reason                     string? 8.. = null

response 0-9 flexible 6
  ThrottleTimeMs             int32 2..
  ErrorCode                  int16
  GenerationId               int32 = -1
  ProtocolType               string? 7.. = null
  ProtocolName               string?7..
  Leader                     string
  SkipAssignment             bool 9
  MemberId                   string
  Members                    []Member
    MemberId                 string
    GroupInstanceId          string? 5.. = null
    Metadata                 bytes
