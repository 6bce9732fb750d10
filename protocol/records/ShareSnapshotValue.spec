# The full state of a share partition: the delivery count and delivery state of its records.
record ShareSnapshotValue

versions 0 flexible 0
  SnapshotEpoch              int32
  StateEpoch                 int32
  LeaderEpoch                int32
  StartOffset                int64
  DeliveryCompleteCount      int32 tag 0 = -1
  CreateTimestamp            int64
  WriteTimestamp             int64
  StateBatches               []StateBatch
    FirstOffset              int64
    LastOffset               int64
    DeliveryState            int8
    DeliveryCount            int16
