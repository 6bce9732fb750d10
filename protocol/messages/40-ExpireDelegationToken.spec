# Expires a delegation token, immediately or after a given period.
api 40 ExpireDelegationToken

request 1-2 flexible 2
  Hmac                       bytes
  ExpiryTimePeriodMs         int64

response 1-2 flexible 2
  ErrorCode                  int16
  ExpiryTimestampMs          int64
  ThrottleTimeMs             int32
