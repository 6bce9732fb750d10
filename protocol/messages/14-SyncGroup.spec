# Distributes the group leader's assignment to the members of a classic group.
api 14 SyncGroup

request 0-5 flexible 4
  GroupId                    string
  GenerationId               int32
  MemberId                   string
  GroupInstanceId            string? 3.. = null
  ProtocolType               string? 5 = null
  ProtocolName               string? 5 = null
  Assignments                []MemberAssignment
    MemberId                 string
    Assignment               bytes

response 0-5 flexible 4
  ThrottleTimeMs             int32 1..
  ErrorCode                  int16
  ProtocolType               string? 5 = null
  ProtocolName               string? 5 = null
  Assignment                 bytes
