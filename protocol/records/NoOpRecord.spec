# Changes no metadata; only advances the log end offset. Record type 20 of __cluster_metadata.
record NoOpRecord

versions 0 flexible 0
