using Millrace.Base;
using Millrace.Client;

namespace Millrace.Admin.Replication;

/// <summary>The brokers, the metadata quorum and the replicas of a cluster at one moment.</summary>
/// <param name="Brokers">The registered brokers, also those that are down.</param>
/// <param name="Quorum">Null if the cluster does not describe its quorum, as with ZooKeeper.</param>
public sealed record ClusterStatus(
    IReadOnlyList<BrokerStatus> Brokers, QuorumStatus? Quorum, IReadOnlyList<PartitionStatus> Partitions)
{
    /// <summary>What the nodes report about themselves, errors first. Apache Kafka reports nothing.</summary>
    public IReadOnlyList<NodeProblem> Problems { get; init; } = [];

    /// <summary>The etcd members that the voters run. External etcd and voters of release 0.2.0 report none.</summary>
    public IReadOnlyList<MemberStatus> Members { get; init; } = [];

    public IEnumerable<PartitionStatus> Offline => Partitions.Where(partition => partition.Leader < 0);

    public IEnumerable<PartitionStatus> UnderMinIsr => Partitions.Where(partition => partition.IsUnderMinIsr);

    public IEnumerable<PartitionStatus> UnderReplicated => Partitions.Where(partition => partition.IsUnderReplicated);

    public IEnumerable<PartitionStatus> Reassigning => Partitions.Where(partition => partition.IsReassigning);

    /// <summary>The status once the replicas have moved. Only their lists change.</summary>
    public ClusterStatus After(IEnumerable<ReplicaMove> plan)
    {
        var targets = plan.ToDictionary(move => move.Partition, move => move.To);
        return this with
        {
            Partitions = [.. Partitions.Select(p => p with { Replicas = targets.GetValueOrDefault(p.Id, p.Replicas) })],
        };
    }

    /// <summary>Whether every node is up and reports no error, and every replica is in sync.</summary>
    public bool IsHealthy => Brokers.All(broker => broker.IsUp) && !Offline.Any() && !UnderReplicated.Any()
        && Problems.All(it => it.Problem.Severity != ProblemSeverity.Error)
        && Members.All(member => member.Version is not null)
        && (Quorum is null || (Quorum.Leader >= 0 && Quorum.Voters.All(voter => voter.IsUp)));
}

/// <summary>A registered broker. It is up unless the controller has fenced it.</summary>
public sealed record BrokerStatus(int Id, string Host, int Port, string? Rack, bool IsUp);

/// <summary>The metadata quorum. Its leader is the active controller, or -1 while there is none.</summary>
public sealed record QuorumStatus(int Leader, int Epoch, IReadOnlyList<VoterStatus> Voters);

public sealed record VoterStatus(int Id, bool IsUp);

/// <param name="Replicas">The replicas; during a reassignment, those that the partition has afterwards.</param>
public sealed record PartitionStatus(
    TopicPartition Id, int Leader, IReadOnlyList<int> Replicas, IReadOnlyList<int> InSync)
{
    public int MinInSync { get; init; } = 1;

    /// <summary>The replicas that a running reassignment fills.</summary>
    public IReadOnlyList<int> Adding { get; init; } = [];

    /// <summary>The replicas that a running reassignment deletes when it completes.</summary>
    public IReadOnlyList<int> Removing { get; init; } = [];

    /// <summary>See <see cref="OfflinePartition.WaitsFor"/>; null if there is a leader, or the cluster does not say.
    /// </summary>
    public IReadOnlyList<int>? WaitsFor { get; init; }

    public bool IsReassigning => Adding.Count + Removing.Count > 0;

    public bool IsUnderReplicated => Leader >= 0 && InSync.Count < Copies;

    /// <summary>Whether acks=all writes are refused.</summary>
    public bool IsUnderMinIsr => Leader >= 0 && InSync.Count < Math.Min(MinInSync, Copies);

    private int Copies => Replicas.Count - Adding.Count + Removing.Count;
}
