# A consumer group member's current assignment and its progress toward the target assignment.
record ConsumerGroupCurrentMemberAssignmentValue

versions 0 flexible 0
  struct TopicPartitions
    TopicId                  uuid
    Partitions               []int32
    AssignmentEpochs         []int32? tag 0
  MemberEpoch                int32
  PreviousMemberEpoch        int32
  State                      int8
  AssignedPartitions         []TopicPartitions
  PartitionsPendingRevocation []TopicPartitions
