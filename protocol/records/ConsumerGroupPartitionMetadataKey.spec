# Key of a consumer group's topic metadata, written before Kafka 4.1, in __consumer_offsets; record type 4.
record ConsumerGroupPartitionMetadataKey

versions 0
  GroupId                    string
