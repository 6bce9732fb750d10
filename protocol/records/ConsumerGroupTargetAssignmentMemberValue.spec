# The partitions in a consumer group member's target assignment.
record ConsumerGroupTargetAssignmentMemberValue

versions 0 flexible 0
  TopicPartitions            []TopicPartition
    TopicId                  uuid
    Partitions               []int32
