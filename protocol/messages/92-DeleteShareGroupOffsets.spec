# Deletes a share group's offsets and state for the given topics (KIP-932).
api 92 DeleteShareGroupOffsets

request 0-0 flexible 0
  GroupId                    string
  Topics                     []Topic
    TopicName                string

response 0-0 flexible 0
  ThrottleTimeMs             int32
  ErrorCode                  int16
  ErrorMessage               string? = null
  Responses                  []Topic
    TopicName                string
    TopicId                  uuid
    ErrorCode                int16
    ErrorMessage             string? = null
