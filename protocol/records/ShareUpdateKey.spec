# Key of an update to a share partition's state in __share_group_state; record type 1.
record ShareUpdateKey

versions 0
  GroupId                    string
  TopicId                    uuid
  Partition                  int32
