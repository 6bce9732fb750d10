# Extends the expiry time of a delegation token.
api 39 RenewDelegationToken

request 1-2 flexible 2
  Hmac                       bytes
  RenewPeriodMs              int64

response 1-2 flexible 2
  ErrorCode                  int16
  ExpiryTimestampMs          int64
  ThrottleTimeMs             int32
