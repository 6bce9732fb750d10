# Returns the metrics that a client should push (KIP-714).
api 71 GetTelemetrySubscriptions

request 0-0 flexible 0
  ClientInstanceId           uuid

response 0-0 flexible 0
  ThrottleTimeMs             int32
  ErrorCode                  int16
  ClientInstanceId           uuid
  SubscriptionId             int32
  AcceptedCompressionTypes   []int8
  PushIntervalMs             int32
  TelemetryMaxBytes          int32
  DeltaTemporality           bool
  RequestedMetrics           []string
