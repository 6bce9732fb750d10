using System.Globalization;
using Millrace.Base;
using Millrace.Broker.Cluster;
using Millrace.Broker.Partitions;
using Millrace.Broker.Partitions.Tasks;
using Millrace.Core.Configs;
using Millrace.Core.Controller;
using Millrace.Core.Log.Segments;
using Millrace.Core.Model;
using Millrace.Core.Replication;

namespace Millrace.Broker.Replication;

/// <summary>The loops that replication runs on.</summary>
/// <param name="Background">The metadata publisher's loop, which also times the leaders.</param>
/// <param name="Fetchers">The loops on which followers receive and append.</param>
internal sealed record ReplicationLoops(ILoop Background, IReadOnlyList<ILoop> Fetchers);

/// <summary>
/// Replication on one node of a cluster: it connects the replicas to their leaders, to the controller and to repairs.
/// Owned by the node and used on the background loop.
/// </summary>
internal sealed class Replicator(
    ReplicationSetup setup, ReplicationLoops loops, LocalReplicas replicas, IControllerChannel controller,
    BrokerSettings settings) : IReplication
{
    private const int MaxChangesLogged = 10;
    private const int MaxFetchers = 64;
    private const long RepairMs = 30_000;

    private readonly ReplicaFetchers _fetchers = new(setup, loops.Fetchers);
    private readonly RepeatedWork _work = new(setup.Log);
    private ConfigsImage? _configs;
    private int _isrChanges; // in the image that is being published

    public ILeaderWatch Leaders { get; } = new LeaderWatch(
        loops.Background, new IsrProposals(loops.Background, controller, setup.Metadata, setup.NodeId, setup.Log),
        setup.Metadata, settings[ReplicationConfigs.LagTimeMaxMs]);

    public void OnAssigned(Partition replica, PartitionImage before)
    {
        _fetchers.Assign(replica);
        var after = replica.Image;
        if (before.Leader == setup.NodeId && after.Leader == setup.NodeId)
            CountIsrChange(replica, before, after);

        // A leader admits only a replica that has every committed record.
        if (replica.IsOpen && replica.IsInIsr && before != PartitionImage.Unknown && !before.Isr.Contains(setup.NodeId)
            && after.Leader != setup.NodeId)
            replica.Log.RefillTo = Offset.Zero;
    }

    public void OnRemoved(Partition replica) => _fetchers.Remove(replica);

    public void Publish(ClusterImage image)
    {
        if (image.Configs != _configs)
        {
            _configs = image.Configs;
            replicas.LeaderThrottle.SetRate(Number(image.Configs, ReplicationConfigs.LeaderRate));
            setup.Throttle.SetRate(Number(image.Configs, ReplicationConfigs.FollowerRate));
            _fetchers.Resize((int)Math.Clamp(Number(image.Configs, ReplicationConfigs.Fetchers) ?? 1, 1, MaxFetchers));
        }

        _fetchers.Publish();
        if (_isrChanges > MaxChangesLogged)
            setup.Log.Info($"The ISR of {(_isrChanges - MaxChangesLogged).As("count")} more partitions changed.");
        _isrChanges = 0;
    }

    public void OnDamage(Partition replica, DamagedRange damage)
    {
        if (damage.End <= damage.From)
            return;
        if (replica.Image.Isr.Length > 1)
            replica.RepairingUntil = loops.Background.Steady + RepairMs;
        var loop = replica.Directory!.Maintenance;
        loop.Post(() => new RangeRepair(setup, loop, replica, damage, () => Refill(replica, damage.From)).Start());
    }

    /// <summary>Creates what compares the replicas of a directory for its scrub.</summary>
    public IReplicaComparison NewComparison(LogDir directory) =>
        new ReplicaComparison(setup, directory.Cleaner, ReplaceOutvoted);

    /// <summary>The replica's records are valid, and a majority can be wrong, so they are copied first.</summary>
    private void ReplaceOutvoted(Partition replica, Offset from, Action onRefused) =>
        replica.Directory!.Maintenance.Post(() =>
        {
            var isUnderWay = replica.Log.LostFrom != Offset.None && replica.Log.LostFrom <= from;
            if (isUnderWay || from >= replica.Log.LogEndOffset)
                return;
            if (DiscardedRecords.TryKeep(replica, from, _work, setup.Log))
                Refill(replica, from);
            else
                onRefused();
        });

    /// <summary>Makes a replica fetch everything from an offset again, as soon as it is a follower.</summary>
    private void Refill(Partition replica, Offset from)
    {
        var log = replica.Log;
        from = Offset.Max(from, log.LocalStartOffset);
        log.LostFrom = log.LostFrom == Offset.None ? from : Offset.Min(log.LostFrom, from);
        replica.Resign(Resignation.StorageFailed);
        loops.Background.Post(() =>
        {
            if (replicas.Find(replica.TopicId)?.Replica(replica.Id.Partition) != replica)
                return;
            _fetchers.Remove(replica);
            _fetchers.Assign(replica);
            _fetchers.Publish();
        });
    }

    private void CountIsrChange(Partition leader, PartitionImage before, PartitionImage after)
    {
        var (hasShrunk, hasGrown) = (before.Isr.Except(after.Isr).Any(), after.Isr.Except(before.Isr).Any());
        if (!hasShrunk && !hasGrown)
            return;
        replicas.CountIsrChange(hasShrunk, hasGrown);
        if (++_isrChanges <= MaxChangesLogged)
        {
            setup.Log.Info($"The ISR of {leader.Id.As("partition")} changed from "
                + $"[{string.Join(", ", before.Isr).As("before")}] to [{string.Join(", ", after.Isr).As("isr")}].");
        }
    }

    private long? Number(ConfigsImage configs, string name) => long.TryParse(
        EffectiveConfigs.OfBroker(name, settings, configs),
        CultureInfo.InvariantCulture, out var number) ? number : null;
}
