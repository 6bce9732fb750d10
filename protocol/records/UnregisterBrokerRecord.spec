# A broker was unregistered from the cluster. Record type 1 of __cluster_metadata.
record UnregisterBrokerRecord

versions 0 flexible 0
  BrokerId                   int32
  BrokerEpoch                int64
