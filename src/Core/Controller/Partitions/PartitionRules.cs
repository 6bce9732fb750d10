using System.Collections.Immutable;
using Millrace.Base;
using Millrace.Core.Model;
using Millrace.Protocol.Wire;

namespace Millrace.Core.Controller.Partitions;

/// <summary>What an election may do besides keeping the partition led.</summary>
internal enum Election
{
    /// <summary>Keeps a valid leader, and otherwise elects a replica that has all committed records.</summary>
    Online,

    /// <summary>Moves leadership to the first replica if it is in sync.</summary>
    Preferred,

    /// <summary>As a last resort, elects the best available replica, which may lack committed records.</summary>
    Unclean,
}

/// <summary>
/// Derives a partition's ISR, eligible leader replicas (ELR, KIP-966) and leader from the state of the brokers. Pure.
/// After <see cref="Settle"/>:
/// <para>1. The leader is in the ISR, and the ISR is empty exactly if there is no leader.</para>
/// <para>2. ISR members are online and active, except a stopping leader that has no successor.</para>
/// <para>3. ISR and ELR are disjoint subsets of the replicas, and their members have all committed records.</para>
/// <para>4. The ELR is empty unless the ISR is below its minimum, where the high watermark cannot move.</para>
/// <para>5. A leader from outside the ISR and the ELR has won a <see cref="LogComparison"/>.</para>
/// </summary>
/// <param name="Brokers">The brokers, with the changes of the current decision.</param>
/// <param name="MinInSync">The topic's <c>min.insync.replicas</c>.</param>
/// <param name="AllowsUnclean">The topic's <c>unclean.leader.election.enable</c>.</param>
internal sealed record PartitionRules(BrokersImage Brokers, int MinInSync, bool AllowsUnclean)
{
    public required DirectoryChoice Directories { get; init; }

    /// <summary>Replaces the ISR. The members that leave it are eligible leaders, until the ISR is large enough.
    /// </summary>
    public static PartitionImage WithIsr(PartitionImage partition, ImmutableArray<int> isr) => partition with
    {
        Isr = isr,
        EligibleLeaderReplicas = [.. partition.EligibleLeaderReplicas.Union(partition.Isr).Except(isr)],
        LastKnownElr = partition.LastKnownElr.RemoveRange(isr),
    };

    /// <summary>Makes the next in-sync replica the leader, so that repeated hand-overs reach each of them.</summary>
    public static PartitionImage HandOver(PartitionImage partition) => partition with
    {
        Leader = partition.Replicas.SkipWhile(id => id != partition.Leader).Skip(1).Concat(partition.Replicas)
            .First(partition.Isr.Contains),
    };

    /// <summary>Removes a replica that may lack committed records from everything that could make it leader.</summary>
    public static PartitionImage Disqualify(PartitionImage partition, int broker) => partition with
    {
        Leader = partition.Leader == broker ? PartitionImage.NoLeader : partition.Leader,
        Isr = partition.Isr.Remove(broker),
        EligibleLeaderReplicas = partition.EligibleLeaderReplicas.Remove(broker),
        LastKnownElr = partition.LastKnownElr.Remove(broker),
    };

    /// <summary>Makes a replica that was known to be whole one whose log must be compared before it leads.</summary>
    /// <param name="isRestored">Whether it is known to have returned from an earlier time.</param>
    public static PartitionImage Doubt(PartitionImage partition, int broker, bool isRestored) =>
        !partition.MayLead(broker) ? partition : Disqualify(partition, broker) with
        {
            LastKnownElr = [.. partition.LastKnownElr.Union([broker])],
            AwaitsAllLogs = partition.AwaitsAllLogs || isRestored,
        };

    /// <summary>Marks a replica's log as lost. The mark stays until the replica is in sync or relocated.</summary>
    public static PartitionImage Lose(PartitionImage partition, int broker) =>
        Disqualify(partition, broker).WithDirectory(broker, PartitionImage.LostDirectory);

    /// <summary>Names a replica's directory. If every log was lost, this replica is as good as any and may lead.
    /// </summary>
    public static PartitionImage Relocate(PartitionImage partition, int broker, Uuid directory) =>
        partition.Replicas.All(partition.MayBeEmpty)
            ? partition.WithDirectory(broker, directory) with { LastKnownElr = [broker] }
            : partition.WithDirectory(broker, directory);

    /// <summary>Replaces the replicas, and removes the former ones from the other lists.</summary>
    public PartitionImage WithReplicas(PartitionImage partition, ImmutableArray<int> replicas) => partition with
    {
        Replicas = replicas,
        Directories =
        [
            .. replicas.Select(id => partition.Replicas.Contains(id)
                ? partition.DirectoryOf(id)
                : Directories.Next(id) ?? Uuid.Zero),
        ],
        Isr = [.. partition.Isr.Intersect(replicas)],
        EligibleLeaderReplicas = [.. partition.EligibleLeaderReplicas.Intersect(replicas)],
        LastKnownElr = [.. partition.LastKnownElr.Intersect(replicas)],
    };

    /// <summary>Removes inactive brokers from the ISR, completes a reassignment if it can, and elects a leader.
    /// </summary>
    /// <param name="compare">Gives the replicas' logs, if none is known to be whole.</param>
    public PartitionImage Settle(
        PartitionImage partition, Election election, Func<PartitionImage, LogComparison> compare)
    {
        partition = Elect(CompleteReassignment(WithoutInactive(partition)), election, compare);
        if (partition.Isr.Length >= partition.MinIsr(MinInSync))
            partition = WithoutCandidates(partition);
        partition = WithDirectoriesOfIsr(partition);

        Invariant.That(partition.HasLeader ? partition.Isr.Contains(partition.Leader) : partition.Isr.IsEmpty);
        Invariant.That(partition.Isr.All(partition.Replicas.Contains));
        Invariant.That(partition.EligibleLeaderReplicas.All(partition.Replicas.Contains));
        Invariant.That(!partition.EligibleLeaderReplicas.Any(partition.Isr.Contains));
        return partition;
    }

    private PartitionImage WithoutInactive(PartitionImage partition)
    {
        var active = partition.Isr.RemoveAll(id => !Brokers.CanServe(id, partition));
        if (active.IsEmpty && partition.Isr.Contains(partition.Leader)
            && Brokers.Find(partition.Leader) is { IsFenced: false } stopping && !stopping.IsOffline(partition))
            active = [partition.Leader];
        return active.Length == partition.Isr.Length ? partition : WithIsr(partition, active);
    }

    /// <summary>A reassignment ends when all new replicas are in sync and the target can take writes alone.</summary>
    private PartitionImage CompleteReassignment(PartitionImage partition)
    {
        if (!partition.IsReassigning || !partition.AddingReplicas.All(partition.Isr.Contains))
            return partition;
        var target = partition.Replicas.RemoveRange(partition.RemovingReplicas);
        return partition.Isr.Count(target.Contains) < Math.Min(MinInSync, target.Length)
            ? partition
            : WithReplicas(partition, target) with { AddingReplicas = [], RemovingReplicas = [] };
    }

    private PartitionImage Elect(
        PartitionImage partition, Election election, Func<PartitionImage, LogComparison> compare)
    {
        if (election == Election.Preferred && partition.Isr.Contains(partition.Replicas[0]))
            return partition with { Leader = partition.Replicas[0] };
        if (partition.Isr.Contains(partition.Leader))
            return partition;
        if (!partition.Isr.IsEmpty)
            return partition with { Leader = partition.Replicas.First(partition.Isr.Contains) };

        var eligible = partition.Replicas.Length == 1
            ? partition.Replicas
            : partition.Replicas.Where(partition.EligibleLeaderReplicas.Contains);
        return FirstActive(partition, eligible) is { } whole
            ? WithIsr(partition, [whole]) with { Leader = whole }
            : ElectByLog(partition, election, compare(partition));
    }

    private PartitionImage ElectByLog(PartitionImage partition, Election election, LogComparison logs)
    {
        var nextEpoch = new LeaderEpoch(partition.LeaderEpoch.Value + 1);
        if (logs.Winner is { } winner)
        {
            return WithIsr(partition, [winner.Broker]) with
            {
                Leader = winner.Broker,
                LastKnownElr = partition.LastKnownElr.RemoveAll(id => id == winner.Broker || logs.IsWorse(id, winner)),
                AwaitsAllLogs = false,
                UncleanEpoch = logs.IsDisputed(winner) ? nextEpoch : partition.UncleanEpoch,
            };
        }

        // If every log is lost, waiting cannot save a record. That includes a partition whose folders were never made.
        var isUncleanAllowed = election == Election.Unclean || AllowsUnclean
            || partition.Replicas.All(partition.MayBeEmpty);
        return isUncleanAllowed && !logs.IsPending && logs.BestAvailable is { Broker: var best }
            ? WithoutCandidates(partition) with { Leader = best, Isr = [best], UncleanEpoch = nextEpoch }
            : partition with { Leader = PartitionImage.NoLeader };
    }

    private static PartitionImage WithoutCandidates(PartitionImage partition) =>
        partition with { EligibleLeaderReplicas = [], LastKnownElr = [], AwaitsAllLogs = false };

    private int? FirstActive(PartitionImage partition, IEnumerable<int> candidates) =>
        candidates.Where(id => Brokers.CanServe(id, partition)).Select(id => (int?)id).FirstOrDefault();

    private PartitionImage WithDirectoriesOfIsr(PartitionImage partition)
    {
        return partition.Isr.All(id => Directory(id) == partition.DirectoryOf(id))
            ? partition
            : partition with { Directories = [.. partition.Replicas.Select(Directory)] };

        Uuid Directory(int id) => partition.Isr.Contains(id) && Brokers.Find(id) is { LogDirs.Length: <= 1 } broker
            ? broker.Directory
            : partition.DirectoryOf(id);
    }
}
