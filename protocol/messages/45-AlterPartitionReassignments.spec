# Starts or cancels the reassignment of partitions to other brokers.
api 45 AlterPartitionReassignments

request 0-1 flexible 0
  TimeoutMs                  int32 = 60000
  AllowReplicationFactorChange bool 1 = true
  Topics                     []ReassignableTopic
    Name                     string
    Partitions               []ReassignablePartition
      PartitionIndex         int32
      Replicas               []int32? = null

response 0-1 flexible 0
  ThrottleTimeMs             int32
  AllowReplicationFactorChange bool 1 = true
  ErrorCode                  int16
  ErrorMessage               string?
  Responses                  []ReassignableTopicResponse
    Name                     string
    Partitions               []ReassignablePartitionResponse
      PartitionIndex         int32
      ErrorCode              int16
      ErrorMessage           string?
