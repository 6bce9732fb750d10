# The tasks in a streams group member's target assignment.
record StreamsGroupTargetAssignmentMemberValue

versions 0 flexible 0
  struct TaskIds
    SubtopologyId            string
    Partitions               []int32
  ActiveTasks                []TaskIds
  StandbyTasks               []TaskIds
  WarmupTasks                []TaskIds
