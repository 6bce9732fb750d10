using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Core.Controller.Admin;

/// <summary>
/// Handles AlterPartitionReassignments (KIP-455) on a single broker: the only valid target is the current replica, so
/// no reassignment is ever in progress.
/// </summary>
internal static class Reassignments
{
    public static AlterPartitionReassignmentsResponse Alter(
        AlterPartitionReassignmentsRequest request, ClusterImage image, int nodeId)
    {
        var response = new AlterPartitionReassignmentsResponse
        {
            AllowReplicationFactorChange = request.AllowReplicationFactorChange,
            ErrorMessage = request.Topics.Count == 0 ? "" : null,
        };
        foreach (var topic in request.Topics)
        {
            var result = new AlterPartitionReassignmentsResponse.ReassignableTopicResponse { Name = topic.Name };
            response.Responses.Add(result);
            var present = image.Find(topic.Name)?.Partitions.Length ?? 0;
            foreach (var partition in topic.Partitions)
            {
                var (error, message) = partition.PartitionIndex < 0 || partition.PartitionIndex >= present
                    ? new ApiError(ErrorCode.UnknownTopicOrPartition, "There is no such partition.")
                    : Validate(partition.Replicas, nodeId);
                result.Partitions.Add(new()
                {
                    PartitionIndex = partition.PartitionIndex,
                    ErrorCode = error,
                    ErrorMessage = message,
                });
            }
        }

        return response;
    }

    private static ApiError Validate(List<int>? replicas, int nodeId) => replicas switch
    {
        null => new ApiError(ErrorCode.NoReassignmentInProgress, null),
        [var only] when only == nodeId => ApiError.None,
        _ => new ApiError(ErrorCode.InvalidReplicaAssignment, $"The only broker is {nodeId}."),
    };
}
