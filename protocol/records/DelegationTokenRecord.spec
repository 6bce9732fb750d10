# A delegation token was created or updated. Record type 10 of __cluster_metadata.
record DelegationTokenRecord

versions 0 flexible 0
  Owner                      string
  Requester                  string
  Renewers                   []string
  IssueTimestamp             int64
  MaxTimestamp               int64
  ExpirationTimestamp        int64
  TokenId                    string
