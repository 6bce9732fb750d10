# Returns the broker that coordinates a group, transaction or share partition.
api 10 FindCoordinator

request 0-6 flexible 3
  Key                        string ..3
  KeyType                    int8 1..
  CoordinatorKeys            []string 4..

response 0-6 flexible 3
  ThrottleTimeMs             int32 1..
  ErrorCode                  int16 ..3
  ErrorMessage               string? 1..3
  NodeId                     int32 ..3
  Host                       string ..3
  Port                       int32 ..3
  Coordinators               []Coordinator 4..
    Key                      string
    NodeId                   int32
    Host                     string
    Port                     int32
    ErrorCode                int16
    ErrorMessage             string?
