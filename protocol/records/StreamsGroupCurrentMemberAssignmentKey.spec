# Key of a streams group member's current assignment, in __consumer_offsets; record type 22.
record StreamsGroupCurrentMemberAssignmentKey

versions 0
  GroupId                    string
  MemberId                   string
