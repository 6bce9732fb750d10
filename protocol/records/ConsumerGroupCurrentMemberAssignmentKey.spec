# Key of a consumer group member's current assignment, in __consumer_offsets; record type 8.
record ConsumerGroupCurrentMemberAssignmentKey

versions 0
  GroupId                    string
  MemberId                   string
