# Clears the eligible leader replicas of one topic or of all topics. Record type 28 of __cluster_metadata.
record ClearElrRecord

versions 0 flexible 0
  TopicName                  string
