# A broker was fenced; written by Kafka before 3.3. Record type 7 of __cluster_metadata.
record FenceBrokerRecord

versions 0 flexible 0
  Id                         int32
  Epoch                      int64
