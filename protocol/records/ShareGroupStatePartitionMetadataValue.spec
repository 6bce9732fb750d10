# A share group's partitions whose state in the share coordinator is initializing, initialized or being deleted.
record ShareGroupStatePartitionMetadataValue

versions 0 flexible 0
  struct TopicPartitionsInfo
    TopicId                  uuid
    TopicName                string
    Partitions               []int32
  struct TopicInfo
    TopicId                  uuid
    TopicName                string
  InitializingTopics         []TopicPartitionsInfo
  InitializedTopics          []TopicPartitionsInfo
  DeletingTopics             []TopicInfo
