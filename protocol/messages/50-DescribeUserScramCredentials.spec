# Lists the SCRAM credentials that users have.
api 50 DescribeUserScramCredentials

request 0-0 flexible 0
  Users                      []UserName?
    Name                     string

response 0-0 flexible 0
  ThrottleTimeMs             int32
  ErrorCode                  int16
  ErrorMessage               string?
  Results                    []Result
    User                     string
    ErrorCode                int16
    ErrorMessage             string?
    CredentialInfos          []CredentialInfo
      Mechanism              int8
      Iterations             int32
