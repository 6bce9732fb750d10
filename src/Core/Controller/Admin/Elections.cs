using Millrace.Core.Controller.Partitions;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Core.Controller.Admin;

/// <summary>Handles ElectLeaders (KIP-460), and returns partitions to their preferred leaders.</summary>
internal static class Elections
{
    private const sbyte Preferred = 0;
    private const sbyte Unclean = 1;

    public static ElectLeadersResponse Elect(ElectLeadersRequest request, Decision decision)
    {
        var isKnown = request.ElectionType is Preferred or Unclean;
        var response = new ElectLeadersResponse { ErrorCode = isKnown ? ErrorCode.None : ErrorCode.InvalidRequest };
        var requested = request.TopicPartitions?.Select(topic => (topic.Topic, topic.Partitions.AsEnumerable()))
            ?? decision.Image.Topics.InOrder().Where(_ => isKnown)
                .Select(topic => (topic.Name, Enumerable.Range(0, topic.Partitions.Length)));
        foreach (var (name, partitions) in requested)
        {
            var result = new ElectLeadersResponse.ReplicaElectionResult { Topic = name };
            response.ReplicaElectionResults.Add(result);
            var topic = decision.Image.Find(name);
            foreach (var index in partitions)
            {
                // A request for all partitions leaves out those that need no election.
                var (error, message) = Elect(topic, index, request.ElectionType, decision);
                if (request.TopicPartitions is null && error == ErrorCode.ElectionNotNeeded)
                    continue;
                result.PartitionResult.Add(new() { PartitionId = index, ErrorCode = error, ErrorMessage = message });
            }
        }

        return response;
    }

    /// <summary>Elects up to <paramref name="limit"/> preferred leaders. Returns false if more remain.</summary>
    public static bool ElectPreferred(Decision decision, int limit)
    {
        foreach (var topic in decision.Image.Topics.InOrder())
        {
            for (var i = 0; i < topic.Partitions.Length; i++)
            {
                var partition = decision.Partition(topic, i);
                if (partition.Leader == partition.Replicas[0] || !partition.Isr.Contains(partition.Replicas[0]))
                    continue;
                if (limit-- == 0)
                    return false;
                decision.Settle(topic, i, Election.Preferred);
            }
        }

        return true;
    }

    private static ApiError Elect(TopicImage? topic, int index, sbyte type, Decision decision)
    {
        if (type is not (Preferred or Unclean))
            return new ApiError(ErrorCode.InvalidRequest, $"Election type {type} is unknown.");
        if (decision.Find(topic, index) is not { } partition)
            return new ApiError(ErrorCode.UnknownTopicOrPartition, "There is no such partition.");
        var preferred = partition.Replicas[0];
        if (type == Preferred ? partition.Leader == preferred : partition.HasLeader)
        {
            return new ApiError(ErrorCode.ElectionNotNeeded,
                type == Preferred ? "The preferred replica is already the leader." : "The partition has a leader.");
        }

        if (type == Unclean)
        {
            if (decision.Settle(topic!, index, Election.Unclean).HasLeader)
                return ApiError.None;
            return new ApiError(
                ErrorCode.EligibleLeadersNotAvailable,
                decision.Compare(topic!, index, partition).IsPending
                    ? "A running broker has not reported the end of its log yet. Try again."
                    : "No replica is on an active broker.");
        }

        if (!partition.Isr.Contains(preferred))
            return new ApiError(ErrorCode.PreferredLeaderNotAvailable, $"Broker {preferred} is not in sync.");
        decision.Settle(topic!, index, Election.Preferred);
        return ApiError.None;
    }
}
