# A share group member's current assignment.
record ShareGroupCurrentMemberAssignmentValue

versions 0 flexible 0
  struct TopicPartitions
    TopicId                  uuid
    Partitions               []int32
  MemberEpoch                int32
  PreviousMemberEpoch        int32
  State                      int8
  AssignedPartitions         []TopicPartitions
