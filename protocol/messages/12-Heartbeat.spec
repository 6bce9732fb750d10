# Keeps the session of a classic group's member alive.
api 12 Heartbeat

request 0-4 flexible 4
  GroupId                    string
  GenerationId               int32
  MemberId                   string
  GroupInstanceId            string? 3.. = null

response 0-4 flexible 4
  ThrottleTimeMs             int32 1..
  ErrorCode                  int16
