using Millrace.Client.Routing;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Client.Consuming;

/// <summary>An offset range with an exclusive end. A null end means unbounded.</summary>
public readonly record struct OffsetRange(long Next, long? End)
{
    public bool IsDone => Next >= End;
}

/// <summary>Looks up offsets at the leaders of partitions.</summary>
public static class PartitionOffsets
{
    /// <summary>Returns an offset for each partition, omitting those that do not exist or have no leader.</summary>
    public static Task<Dictionary<TopicPartition, long>> OffsetsAsync(this RequestRouter router,
        IEnumerable<TopicPartition> partitions, OffsetSpec spec, CancellationToken cancellation) =>
        router.LeadersAsync(partitions, async (leader, topics) =>
        {
            var response = await leader.CallAsync(
                spec.RequestFor(topics, router.Settings.RequestTimeout), cancellation);
            return response.Topics.SelectMany(topic => topic.Partitions, (topic, partition) => (
                new TopicPartition(topic.Name, partition.PartitionIndex), partition.ErrorCode, partition.Offset));
        }, cancellation);

    /// <summary>The request for one leader's partitions.</summary>
    public static Request<ListOffsetsResponse> RequestFor(
        this OffsetSpec spec, ILookup<string, int> topics, TimeSpan timeout = default) => new(
        ApiKey.ListOffsets,
        new ListOffsetsRequest
        {
            ReplicaId = -1,
            IsolationLevel = (sbyte)spec.IsolationLevel,
            TimeoutMs = (int)timeout.TotalMilliseconds,
            Topics = [.. topics.Select(topic => new ListOffsetsRequest.ListOffsetsTopic
            {
                Name = topic.Key,
                Partitions = [.. topic.Select(partition => new ListOffsetsRequest.ListOffsetsPartition
                {
                    PartitionIndex = partition,
                    Timestamp = spec.Timestamp,
                })],
            })],
        },
        10, _ => ErrorCode.None);

    /// <summary>
    /// Returns the range of every partition of a topic, from its log start to its high watermark; null if the topic
    /// does not exist.
    /// </summary>
    /// <exception cref="ClusterException">A partition has no leader, or the topic may not be described.</exception>
    public static async Task<Dictionary<int, OffsetRange>?> RangesAsync(
        this RequestRouter router, string topic, CancellationToken cancellation)
    {
        var described = (await router.MetadataAsync([topic], cancellation)).Topics[0];
        if (described.ErrorCode == ErrorCode.UnknownTopicOrPartition)
            return null;
        ClusterException.Check(described.ErrorCode, topic, needs: NeededPermission.OnTopic("Describe", topic));
        var partitions = described.Partitions.ConvertAll(p => new TopicPartition(topic, p.PartitionIndex));
        var starts = await router.OffsetsAsync(partitions, OffsetSpec.Earliest, cancellation);
        var ends = await router.OffsetsAsync(partitions, OffsetSpec.Latest, cancellation);
        return partitions.ToDictionary(partition => partition.Partition, partition =>
            starts.TryGetValue(partition, out var start) && ends.TryGetValue(partition, out var end)
                ? new OffsetRange(start, end)
                : throw ClusterException.Of(ErrorCode.LeaderNotAvailable, $"{partition}"));
    }
}
