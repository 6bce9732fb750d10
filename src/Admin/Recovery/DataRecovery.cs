using Millrace.Admin.Replication;
using Millrace.Client;

namespace Millrace.Admin.Recovery;

/// <summary>The steps for a cluster whose quorum works: partitions without a leader, and lost secrets.</summary>
/// <param name="Offline">What the controller knows of the offline partitions.</param>
public sealed record DataRecovery(ClusterStatus Status, IReadOnlyList<OfflinePartition> Offline)
{
    private const string PartitionOffline = "partition_offline";
    private const string UnreadableSecrets = "connector_secrets_unreadable";

    public static async Task<DataRecovery> InspectAsync(KafkaCluster cluster, CancellationToken cancellation)
    {
        var status = await cluster.Replication.StatusAsync(cancellation);
        var canAsk = status.Offline.Any() && status.Quorum?.Leader is not < 0;
        return new DataRecovery(status, canAsk ? await cluster.Elections.OfflineAsync(cancellation) : []);
    }

    /// <summary>Whether a forced election would leave out a broker that may have more records.</summary>
    public bool WaitsForBrokers => Offline.Any(partition => partition is { Best: not null, WaitsFor.Count: > 0 });

    /// <summary>Leaves out the offline partitions that are not chosen.</summary>
    public DataRecovery Only(Func<TopicPartition, bool> isChosen) => new(
        Status with { Partitions = [.. Status.Partitions.Where(partition => isChosen(partition.Id))] },
        [.. Offline.Where(partition => isChosen(partition.Id))]);

    public List<RecoveryStep> Steps() =>
    [
        .. Offline.Select(StepFor),
        .. Status.Offline.ExceptBy(Offline.Select(it => it.Id), partition => partition.Id).Select(StepForUnreported),

        // A connector is not deleted for its operator: its other properties are intact, and the key may turn up.
        .. Status.Problems.Select(it => it.Problem).Where(problem => problem.Kind == UnreadableSecrets)
            .DistinctBy(problem => problem.Subject)
            .Select(problem => new RecoveryStep(UnreadableSecrets, problem.Text, problem.Remedy)),
    ];

    /// <summary>Forces the election of each offline partition that has a replica which can lead.</summary>
    /// <exception cref="ClusterException">One of them got no leader. The others may have one.</exception>
    public async Task ElectAsync(KafkaCluster cluster, CancellationToken cancellation)
    {
        var partitions = Offline.Where(partition => partition.Best is not null).Select(it => it.Id).ToList();
        if (partitions.Count > 0)
            await cluster.Elections.ForceAsync(partitions, cancellation);
    }

    private static RecoveryStep StepFor(OfflinePartition partition)
    {
        var problem = $"{partition.Id} has no leader. {string.Concat(partition.Replicas.Select(Describe))}"
            + (partition.WaitsFor.Count > 0
                ? $"If you can, start broker {string.Join(", ", partition.WaitsFor)}, which may have the most records."
                : "None of its replicas is known to have every committed record.");
        if (partition.Best is not { } best)
            return new(PartitionOffline, problem, "Start one of its brokers, on a new disk if its own is lost.");
        return new RecoveryStep(
            PartitionOffline, problem, $"The replica on broker {best} becomes its leader.",
            "the acknowledged records that the new leader lacks")
        {
            IsExecutable = true,
        };
    }

    private static string Describe(ReplicaLogStatus replica)
    {
        var log = replica.LogEnd is null ? "has not reported its log"
            : replica.LastEpoch < 0 ? "has no records"
            : $"ends at offset {replica.LogEnd} in leader epoch {replica.LastEpoch}";
        return $"Broker {replica.Broker} {(replica.WasInSync ? "was in sync, and " : "")}{log}. ";
    }

    /// <summary>A controller of release 0.2.0 compares no logs, so the command cannot say what an election loses.
    /// </summary>
    private static RecoveryStep StepForUnreported(PartitionStatus partition) => new(
        PartitionOffline, $"{partition.Id} has no leader, and no controller has described its replicas.",
        $"Start broker {string.Join(", ", partition.Replicas)} and the voters, upgrade those that run release 0.2.0, "
            + "and run this command again.");
}
