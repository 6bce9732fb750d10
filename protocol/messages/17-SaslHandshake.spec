# Selects the SASL mechanism for the authentication that follows.
api 17 SaslHandshake

request 0-1
  Mechanism                  string

response 0-1
  ErrorCode                  int16
  Mechanisms                 []string
