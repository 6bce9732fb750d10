# A broker was unfenced; written by Kafka before 3.3. Record type 8 of __cluster_metadata.
record UnfenceBrokerRecord

versions 0 flexible 0
  Id                         int32
  Epoch                      int64
