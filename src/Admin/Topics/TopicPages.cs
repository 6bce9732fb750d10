using Millrace.Client.Routing;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Admin.Topics;

/// <summary>Reads all topics in pages (KIP-966), so that no response holds a whole cluster.</summary>
internal static class TopicPages
{
    public static async Task<IEnumerable<Topic>> ReadAsync(RequestRouter router, CancellationToken cancellation)
    {
        await router.MetadataAsync([], cancellation); // Another broker can then continue if the first one fails.
        List<DescribeTopicPartitionsResponse.Topic> parts = [];
        var request = new DescribeTopicPartitionsRequest { Cursor = null };
        while (true)
        {
            var page = await router.AnyAsync(
                new Request<DescribeTopicPartitionsResponse>(
                    ApiKey.DescribeTopicPartitions, request, 0, _ => ErrorCode.None), cancellation);
            parts.AddRange(page.Topics.Where(topic => topic.ErrorCode == ErrorCode.None));
            if (page.NextCursor is not { } next)
                return parts.GroupBy(part => part.Name ?? "", (name, same) => Join(name, same.First(), same));
            request = new() { Cursor = new() { TopicName = next.TopicName, PartitionIndex = next.PartitionIndex } };
        }
    }

    /// <summary>A topic that was created again between two pages keeps only its first parts.</summary>
    private static Topic Join(
        string name, DescribeTopicPartitionsResponse.Topic first,
        IEnumerable<DescribeTopicPartitionsResponse.Topic> parts) => new(name, first.TopicId, first.IsInternal,
    [
        .. from part in parts
           where part.TopicId == first.TopicId
           from it in part.Partitions
           select new Partition(
               it.PartitionIndex, it.LeaderId, it.LeaderEpoch, it.ReplicaNodes, it.IsrNodes, it.OfflineReplicas),
    ]);
}
