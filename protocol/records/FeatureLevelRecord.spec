# The cluster-wide finalized level of a feature; 0 removes the feature. Record type 12 of __cluster_metadata.
record FeatureLevelRecord

versions 0 flexible 0
  Name                       string
  FeatureLevel               int16
