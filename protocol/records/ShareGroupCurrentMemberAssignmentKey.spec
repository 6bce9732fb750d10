# Key of a share group member's current assignment, in __consumer_offsets; record type 14.
record ShareGroupCurrentMemberAssignmentKey

versions 0
  GroupId                    string
  MemberId                   string
