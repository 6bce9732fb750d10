using Millrace.Client;
using Millrace.Client.Routing;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Admin.Replication;

/// <summary>A partition without a leader, as the active controller sees it.</summary>
/// <param name="Replicas">The replicas on registered brokers.</param>
/// <param name="WaitsFor">The brokers whose replicas could have more; none if every replica that was in sync is lost.
/// </param>
/// <param name="Best">The broker that a forced election makes leader; null if no replica can lead.</param>
public sealed record OfflinePartition(
    TopicPartition Id, IReadOnlyList<ReplicaLogStatus> Replicas, IReadOnlyList<int> WaitsFor, int? Best);

/// <summary>A replica of an offline partition. Epoch and end are null unless its broker has reported them.</summary>
/// <param name="WasInSync">Whether it had every committed record before its broker stopped.</param>
/// <param name="LastEpoch">The leader epoch of its last record; -1 if it has none.</param>
public sealed record ReplicaLogStatus(int Broker, bool WasInSync, int? LastEpoch, long? LogEnd);

/// <summary>Finds out why partitions have no leader, and forces their election.</summary>
public sealed class ElectionAdmin
{
    private const sbyte Unclean = 1;

    private readonly RequestRouter _router;

    internal ElectionAdmin(RequestRouter router) => _router = router;

    /// <summary>Needs an active controller. Apache Kafka and release 0.2.0 return no partitions.</summary>
    public async Task<IReadOnlyList<OfflinePartition>> OfflineAsync(CancellationToken cancellation = default)
    {
        var request = new ListPartitionReassignmentsRequest { Topics = [], IncludeLeaderless = true };
        var response = await _router.ControllerAsync(new Request<ListPartitionReassignmentsResponse>(
            ApiKey.ListPartitionReassignments, request, 0, r => r.ErrorCode), cancellation);
        ClusterException.Check(response.ErrorCode, "Offline partitions", response.ErrorMessage,
            needs: NeededPermission.OnCluster("Describe"));
        return response.Leaderless.ConvertAll(partition => new OfflinePartition(
            new TopicPartition(partition.Topic, partition.PartitionIndex),
            partition.Replicas.ConvertAll(Status),
            partition.WaitsFor,
            partition.BestReplica < 0 ? null : partition.BestReplica));
    }

    /// <summary>
    /// Elects the best replica on a running broker of each partition without a leader. Records that it lacks are lost.
    /// </summary>
    /// <exception cref="ClusterException">One of the partitions got no leader. The others may have one.</exception>
    public async Task ForceAsync(IEnumerable<TopicPartition> partitions, CancellationToken cancellation = default)
    {
        var request = new ElectLeadersRequest
        {
            ElectionType = Unclean,
            TopicPartitions = [.. partitions.GroupBy(id => id.Topic, id => id.Partition).Select(
                topic => new ElectLeadersRequest.TopicPartition { Topic = topic.Key, Partitions = [.. topic] })],
            TimeoutMs = RequestRouter.ControllerTimeoutMs,
        };
        var response = await _router.ControllerAsync(
            new Request<ElectLeadersResponse>(ApiKey.ElectLeaders, request, 2, r => r.ErrorCode), cancellation);
        ClusterException.Check(response.ErrorCode, "Leader election", needs: NeededPermission.OnCluster("Alter"));
        foreach (var topic in response.ReplicaElectionResults)
        {
            foreach (var result in topic.PartitionResult.Where(it => it.ErrorCode != ErrorCode.ElectionNotNeeded))
                ClusterException.Check(result.ErrorCode, $"{topic.Topic}-{result.PartitionId}", result.ErrorMessage);
        }
    }

    private static ReplicaLogStatus Status(ListPartitionReassignmentsResponse.LeaderlessReplica replica) =>
        replica.EndOffset < 0
            ? new(replica.BrokerId, replica.WasInSync, null, null)
            : new(replica.BrokerId, replica.WasInSync, replica.LastEpoch, replica.EndOffset);
}
