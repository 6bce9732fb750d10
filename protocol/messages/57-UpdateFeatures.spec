# Raises or lowers the levels of finalized features.
api 57 UpdateFeatures

request 0-2 flexible 0
  TimeoutMs                  int32 = 60000
  FeatureUpdates             []FeatureUpdateKey
    Feature                  string
    MaxVersionLevel          int16
    AllowDowngrade           bool 0
    UpgradeType              int8 1.. = 1
  ValidateOnly               bool 1..

response 0-2 flexible 0
  ThrottleTimeMs             int32
  ErrorCode                  int16
  ErrorMessage               string?
  Results                    []UpdatableFeatureResult ..1
    Feature                  string
    ErrorCode                int16
    ErrorMessage             string?
