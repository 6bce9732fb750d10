using Millrace.Admin.Replication;
using Millrace.Client;
using Millrace.Client.Routing;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Admin.Recovery;

/// <summary>The steps for a cluster whose quorum works: partitions without a leader, and lost secrets.</summary>
public static class DataRecovery
{
    private const string UnreadableSecrets = "connector_secrets_unreadable";
    private const sbyte Unclean = 1;

    public static List<RecoveryStep> Steps(ClusterStatus status) =>
    [
        .. status.Offline.Select(partition => StepFor(partition, status)),

        // A connector is not deleted for its operator: its other properties are intact, and the key may turn up.
        .. status.Problems.Select(it => it.Problem).Where(problem => problem.Kind == UnreadableSecrets)
            .DistinctBy(problem => problem.Subject)
            .Select(problem => new RecoveryStep(UnreadableSecrets, problem.Text, problem.Remedy)),
    ];

    /// <summary>Forces the election of each offline partition that has a replica on a running broker.</summary>
    /// <exception cref="ClusterException">One of them got no leader. The others may have one.</exception>
    public static async Task ElectAsync(KafkaCluster cluster, ClusterStatus status, CancellationToken cancellation)
    {
        var topics = status.Offline.Where(partition => Running(partition, status).Count > 0)
            .GroupBy(partition => partition.Id.Topic, partition => partition.Id.Partition)
            .Select(topic => new ElectLeadersRequest.TopicPartition { Topic = topic.Key, Partitions = [.. topic] });
        var request = new ElectLeadersRequest
        {
            ElectionType = Unclean,
            TopicPartitions = [.. topics],
            TimeoutMs = RequestRouter.ControllerTimeoutMs,
        };
        if (request.TopicPartitions.Count == 0)
            return;
        using var router = new RequestRouter(cluster.Settings);
        var response = await router.ControllerAsync(
            new Request<ElectLeadersResponse>(ApiKey.ElectLeaders, request, 2, it => it.ErrorCode), cancellation);
        ClusterException.Check(response.ErrorCode, "Leader election", needs: NeededPermission.OnCluster("Alter"));
        foreach (var topic in response.ReplicaElectionResults)
        {
            foreach (var result in topic.PartitionResult.Where(it => it.ErrorCode != ErrorCode.ElectionNotNeeded))
                ClusterException.Check(result.ErrorCode, $"{topic.Topic}-{result.PartitionId}", result.ErrorMessage);
        }
    }

    private static List<int> Running(PartitionStatus partition, ClusterStatus status) =>
        [.. partition.Replicas.Intersect(status.Brokers.Where(broker => broker.IsUp).Select(broker => broker.Id))];

    private static RecoveryStep StepFor(PartitionStatus partition, ClusterStatus status)
    {
        const string Kind = "partition_offline";
        var running = Running(partition, status);
        var down = string.Join(", ", partition.Replicas.Except(running));
        var problem = $"{partition.Id} has no leader. " + (down.Length > 0
            ? $"If you can, start broker {down}, which may have the most records."
            : "None of its replicas is known to have every committed record.");
        if (running.Count == 0)
            return new RecoveryStep(Kind, problem, "Start one of its brokers, on a new disk if its own is lost.");
        return new RecoveryStep(
            Kind, problem, $"A replica on broker {string.Join(" or ", running)} becomes its leader.",
            "the acknowledged records that the new leader lacks")
        {
            IsExecutable = true,
        };
    }
}
