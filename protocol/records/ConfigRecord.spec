# A configuration value of a topic or broker was set, or removed if the value is null. Record type 4 of __cluster_metadata.
record ConfigRecord

versions 0 flexible 0
  ResourceType               int8
  ResourceName               string
  Name                       string
  Value                      string?
