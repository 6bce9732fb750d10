# The partitions in a share group member's target assignment.
record ShareGroupTargetAssignmentMemberValue

versions 0 flexible 0
  TopicPartitions            []TopicPartition
    TopicId                  uuid
    Partitions               []int32
