using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Core.Controller.Admin;

/// <summary>
/// Handles ElectLeaders (KIP-460). Each partition has one replica, which is its leader, so no election is ever needed.
/// </summary>
internal static class Elections
{
    private const sbyte Preferred = 0;
    private const sbyte Unclean = 1;

    public static ElectLeadersResponse Elect(ElectLeadersRequest request, ClusterImage image)
    {
        var isKnown = request.ElectionType is Preferred or Unclean;
        var response = new ElectLeadersResponse { ErrorCode = isKnown ? ErrorCode.None : ErrorCode.InvalidRequest };

        // A request for all partitions lists only those that had an election, which is none.
        if (request.TopicPartitions is not { } requested)
        {
            if (isKnown)
            {
                response.ReplicaElectionResults.AddRange(image.Topics.Names.Order(StringComparer.Ordinal).Select(
                    name => new ElectLeadersResponse.ReplicaElectionResult { Topic = name }));
            }

            return response;
        }

        foreach (var topic in requested)
        {
            var result = new ElectLeadersResponse.ReplicaElectionResult { Topic = topic.Topic };
            response.ReplicaElectionResults.Add(result);
            var present = image.Find(topic.Topic)?.Partitions.Length ?? 0;
            foreach (var partition in topic.Partitions)
            {
                var (error, message) = !isKnown
                    ? new ApiError(ErrorCode.InvalidRequest, $"Election type {request.ElectionType} is unknown.")
                    : partition < 0 || partition >= present
                    ? new ApiError(ErrorCode.UnknownTopicOrPartition, "There is no such partition.")
                    : new ApiError(ErrorCode.ElectionNotNeeded, "The only replica is already the leader.");
                result.PartitionResult.Add(new()
                {
                    PartitionId = partition,
                    ErrorCode = error,
                    ErrorMessage = message,
                });
            }
        }

        return response;
    }
}
