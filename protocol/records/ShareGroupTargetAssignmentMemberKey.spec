# Key of a share group member's target assignment, in __consumer_offsets; record type 13.
record ShareGroupTargetAssignmentMemberKey

versions 0
  GroupId                    string
  MemberId                   string
