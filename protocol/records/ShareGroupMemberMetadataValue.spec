# A share group member's identity and subscription.
record ShareGroupMemberMetadataValue

versions 0 flexible 0
  RackId                     string?
  ClientId                   string
  ClientHost                 string
  SubscribedTopicNames       []string
