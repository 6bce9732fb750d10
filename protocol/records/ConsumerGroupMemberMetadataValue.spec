# A consumer group member's identity and subscription.
record ConsumerGroupMemberMetadataValue

versions 0 flexible 0
  InstanceId                 string?
  RackId                     string?
  ClientId                   string
  ClientHost                 string
  SubscribedTopicNames       []string
  SubscribedTopicRegex       string?
  RebalanceTimeoutMs         int32 = -1
  ServerAssignor             string?
  ClassicMemberMetadata      ClassicMember? tag 0
    SessionTimeoutMs         int32
    SupportedProtocols       []ClassicProtocol
      Name                   string
      Metadata               bytes
