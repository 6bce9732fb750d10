# Key of a streams group member's target assignment, in __consumer_offsets; record type 21.
record StreamsGroupTargetAssignmentMemberKey

versions 0
  GroupId                    string
  MemberId                   string
