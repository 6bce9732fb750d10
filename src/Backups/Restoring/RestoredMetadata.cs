using System.Collections.Immutable;
using Millrace.Backups.Stored;
using Millrace.Base;
using Millrace.Core.Configs;
using Millrace.Core.Controller;
using Millrace.Core.Model;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Backups.Restoring;

/// <summary>
/// The metadata that a restored cluster starts from. Pure, so every node derives the same.
/// 1. Only a topic that continues in the store keeps its id, so sinks and views notice that the others start again.
/// 2. A cluster compares the replicas before it elects, so a node that was started empty does not lead.
/// </summary>
internal sealed class RestoredMetadata
{
    private const int FullFactor = 3;

    private readonly Backup _backup;
    private readonly Uuid _clusterId;
    private int _placed;

    public RestoredMetadata(Backup backup, StoreRoot root)
    {
        (_backup, ClusterId, Plan) = (backup, root.ClusterId, root.Restore!);
        Invariant.That(Uuid.TryParse(ClusterId, out _clusterId));
        var image = backup.Image with { Topics = TopicsImage.Empty, NextProducerId = Plan.Counters.FirstProducerId };
        foreach (var topic in backup.Image.Topics.InOrder())
            image = image.With(Restored(topic));
        var rehearsal = ConfigsImage.Record(
            ConfigResource.Broker, ConfigsImage.AllBrokers, TieringConfigs.Rehearsal, Plan.IsRehearsal ? "true" : null);
        image = image.Replay(rehearsal);
        if (Plan.Voters.Length > 0)
        {
            foreach (var id in Plan.Brokers)
                image = image.Replay(new RegisterBrokerRecord { BrokerId = id, Fenced = true, Rack = null });
            image = (Plan.Counters with { Epoch = FirstEpoch.Value }).Apply(image);
        }

        Image = image;
    }

    public string ClusterId { get; }

    public RestorePlan Plan { get; }

    public ClusterImage Image { get; }

    /// <summary>The plan's own epoch is that of the records which the restore writes.</summary>
    private LeaderEpoch FirstEpoch => new(Plan.Counters.Epoch + 1);

    private TopicImage Restored(TopicImage topic)
    {
        var isRemote = _backup.IsRemote(topic);
        return topic with
        {
            Id = isRemote ? topic.Id : new Uuid(topic.Id.High, topic.Id.Low ^ _clusterId.Low),
            Partitions = [.. topic.Partitions.Select(Place).Select(On)],
        };

        PartitionImage On(ImmutableArray<int> replicas) => new(PartitionImage.NoLeader, FirstEpoch, replicas, replicas)
        {
            Directories = [.. replicas.Select(_ => Uuid.Zero)],
            UncleanEpoch = isRemote ? FirstEpoch : LeaderEpoch.None,
        };
    }

    /// <summary>The same brokers keep their replicas, and with them the spread over racks.</summary>
    private ImmutableArray<int> Place(PartitionImage partition)
    {
        var (brokers, former) = (Plan.Brokers, _backup.Definitions.Brokers);
        if (brokers.SequenceEqual(former) && partition.Replicas.All(brokers.Contains))
            return partition.Replicas.RemoveRange(partition.RemovingReplicas);
        var factor = Math.Min(brokers.Length, former.Length == 1 ? FullFactor : partition.TargetFactor);
        return [.. Enumerable.Range(_placed++, factor).Select(turn => brokers[turn % brokers.Length])];
    }
}
