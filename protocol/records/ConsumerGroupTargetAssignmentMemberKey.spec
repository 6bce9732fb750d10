# Key of a consumer group member's target assignment, in __consumer_offsets; record type 7.
record ConsumerGroupTargetAssignmentMemberKey

versions 0
  GroupId                    string
  MemberId                   string
