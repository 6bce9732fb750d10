# An update to a share partition's state since its last snapshot.
record ShareUpdateValue

versions 0 flexible 0
  SnapshotEpoch              int32
  LeaderEpoch                int32
  StartOffset                int64
  DeliveryCompleteCount      int32 tag 0 = -1
  StateBatches               []StateBatch
    FirstOffset              int64
    LastOffset               int64
    DeliveryState            int8
    DeliveryCount            int16
