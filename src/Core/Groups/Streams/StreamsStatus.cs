namespace Millrace.Core.Groups.Streams;

/// <summary>The status codes of a heartbeat response, with Kafka's numbers.</summary>
internal enum StreamsStatus : sbyte
{
    StaleTopology = 0,
    MissingSourceTopics = 1,
    IncorrectlyPartitionedTopics = 2,
    MissingInternalTopics = 3,
    ShutdownApplication = 4,
    AssignmentDelayed = 5,
    MissingClientTags = 6,
}
