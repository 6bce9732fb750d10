# A block of producer ids was allocated to a broker. Record type 15 of __cluster_metadata.
record ProducerIdsRecord

versions 0 flexible 0
  BrokerId                   int32
  BrokerEpoch                int64 = -1
  NextProducerId             int64
