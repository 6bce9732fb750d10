# Key of a share partition's state snapshot in __share_group_state; record type 0.
record ShareSnapshotKey

versions 0
  GroupId                    string
  TopicId                    uuid
  Partition                  int32
