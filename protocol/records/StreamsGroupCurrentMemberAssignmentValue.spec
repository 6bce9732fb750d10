# A streams group member's current assignment and its progress toward the target assignment.
record StreamsGroupCurrentMemberAssignmentValue

versions 0 flexible 0
  struct TaskIds
    SubtopologyId            string
    Partitions               []int32
    AssignmentEpochs         []int32? tag 0
  MemberEpoch                int32
  PreviousMemberEpoch        int32
  State                      int8
  ActiveTasks                []TaskIds
  StandbyTasks               []TaskIds
  WarmupTasks                []TaskIds
  ActiveTasksPendingRevocation []TaskIds
  StandbyTasksPendingRevocation []TaskIds
  WarmupTasksPendingRevocation []TaskIds
