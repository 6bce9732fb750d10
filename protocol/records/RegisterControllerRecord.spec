# A controller registered, with its endpoints and supported features. Record type 27 of __cluster_metadata.
record RegisterControllerRecord

versions 0 flexible 0
  ControllerId               int32
  IncarnationId              uuid
  ZkMigrationReady           bool
  EndPoints                  []ControllerEndpoint
    Name                     string
    Host                     string
    Port                     uint16
    SecurityProtocol         int16
  Features                   []ControllerFeature
    Name                     string
    MinSupportedVersion      int16
    MaxSupportedVersion      int16
