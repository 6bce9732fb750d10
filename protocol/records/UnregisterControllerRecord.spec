# A controller was unregistered from the cluster. Record type 29 of __cluster_metadata.
record UnregisterControllerRecord

versions 0 flexible 0
  ControllerId               int32
