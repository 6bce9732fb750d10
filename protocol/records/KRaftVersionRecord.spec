# The version of the metadata quorum: 0 has a static voter set, 1 stores the voters in the log. Control record type 5 of __cluster_metadata.
record KRaftVersionRecord

versions 0 flexible 0
  Version                    int16
  KRaftVersion               int16
