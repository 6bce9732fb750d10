# Carries one step of a SASL authentication exchange.
api 36 SaslAuthenticate

request 0-2 flexible 2
  AuthBytes                  bytes

response 0-2 flexible 2
  ErrorCode                  int16
  ErrorMessage               string?
  AuthBytes                  bytes
  SessionLifetimeMs          int64 1..
