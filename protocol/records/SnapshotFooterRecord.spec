# The end of a metadata snapshot: without it the file is incomplete. Control record type 4 of __cluster_metadata.
record SnapshotFooterRecord

versions 0 flexible 0
  Version                    int16
