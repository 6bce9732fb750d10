using System.Collections.Immutable;
using Millrace.Core.Model;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Core.Controller;

/// <summary>The metadata describes a cluster that this node cannot serve alone; the message says what to do.</summary>
internal sealed class UnservableMetadataException(string message) : IOException(message);

/// <summary>What a node knows about itself when it becomes the active controller.</summary>
internal sealed record NodeState(Uuid DirectoryId, Uuid IncarnationId)
{
    /// <summary>The data directories that are online and may hold replicas.</summary>
    public ImmutableArray<Uuid> LogDirs { get; init; } = [DirectoryId];

    /// <summary>Returns a replica's directory, which may be offline, given the one that the metadata names.</summary>
    public Func<TopicPartition, Uuid, Uuid> Locate { get; init; } = (_, _) => DirectoryId;

    /// <summary>
    /// True after a clean shutdown. Otherwise log tails may have been truncated and their offsets reused, so each
    /// partition starts a new leader epoch.
    /// </summary>
    public bool WasCleanlyShutDown { get; init; }

    /// <summary>True if the metadata log has no records yet; it may have a bootstrap snapshot.</summary>
    public bool IsLogEmpty { get; init; }

    public Instant WallClock { get; init; }

    /// <summary>The offset of the first record that activation appends.</summary>
    public long LogEndOffset { get; init; }

    /// <summary>The advertised address of each listener, with the id of its security protocol.</summary>
    public ImmutableArray<(string Listener, string Host, int Port, short Protocol)> Endpoints { get; init; } =
        [("PLAINTEXT", "", 0, 0)];

    /// <summary>Topics of a data directory that has no metadata.</summary>
    public ImmutableArray<AdoptedTopic> Adopted { get; init; } = [];
}

/// <summary>A topic that has partition directories but no metadata.</summary>
/// <param name="Name">The name, from the directory names.</param>
/// <param name="Id">The id from partition.metadata; zero if there is none.</param>
/// <param name="Epochs">The latest leader epoch in each partition's log.</param>
/// <param name="Configs">The configs inferred from the topic's data.</param>
internal sealed record AdoptedTopic(
    string Name, Uuid Id, ImmutableArray<LeaderEpoch> Epochs, ImmutableSortedDictionary<string, string> Configs);

/// <summary>
/// Computes the records that a node writes when it becomes the active controller of a data directory: it aborts an open
/// metadata transaction, sets a new cluster's features, registers itself, and becomes the leader of every partition
/// whose directory is online. Pure.
/// </summary>
internal sealed class Activation(int nodeId, NodeState node, ClusterImage image, IRandomness randomness)
{
    private const string MinInSyncReplicas = ReplicationDefaults.MinInSync;

    /// <summary>
    /// The next producer id for adopted data whose counter was in ZooKeeper; no cluster has issued this many.
    /// </summary>
    private const long BeyondZooKeeper = 1_000_000_000_000;

    public void Decide(bool isTransactionOpen, List<IMessage> records)
    {
        if (isTransactionOpen)
            records.Add(new AbortTransactionRecord { Reason = "The controller that began it is gone." });
        var hasFeatures = image.Features.Levels.ContainsKey(FeaturesImage.MetadataVersion);
        if (node.IsLogEmpty || !hasFeatures)
            BeginCluster(hasFeatures, records);
        records.Add(Registration(node.LogEndOffset + records.Count));
        if (!node.Adopted.IsEmpty)
        {
            var next = Math.Max(BeyondZooKeeper, ProducerIdFloor.Of(0, node.WallClock));
            records.Add(new ProducerIdsRecord { BrokerId = -1, NextProducerId = next });
        }
        else if (!node.IsLogEmpty && ProducerIdFloor.Record(image.NextProducerId, node.WallClock) is { } floor)
        {
            records.Add(floor);
        }

        foreach (var topic in node.Adopted)
            Adopt(topic, records);
        foreach (var topic in image.Topics.Values)
        {
            for (var i = 0; i < topic.Partitions.Length; i++)
            {
                if (Change(topic, i) is { } change)
                    records.Add(change);
            }
        }
    }

    /// <summary>
    /// Writes the bootstrap records that the log lacks: the snapshot's contents and the feature levels.
    /// </summary>
    private void BeginCluster(bool hasFeatures, List<IMessage> records)
    {
        if (!hasFeatures)
            records.AddRange(FeaturesImage.OfNewCluster.Records());
        if (node.IsLogEmpty)
            records.AddRange(image.Records());
        if (!image.Configs.OfAllBrokers.ContainsKey(MinInSyncReplicas))
            records.Add(ConfigsImage.Record(ConfigResource.Broker, ConfigsImage.AllBrokers, MinInSyncReplicas, "1"));
    }

    private RegisterBrokerRecord Registration(long epoch)
    {
        var features = image.Features.Levels.IsEmpty ? FeaturesImage.OfNewCluster : image.Features;
        return new RegisterBrokerRecord
        {
            BrokerId = nodeId,
            IncarnationId = node.IncarnationId,
            BrokerEpoch = epoch,
            EndPoints =
            [
                .. node.Endpoints.Select(it => new RegisterBrokerRecord.BrokerEndpoint
                {
                    Name = it.Listener, Host = it.Host, Port = (ushort)it.Port, SecurityProtocol = it.Protocol,
                }),
            ],
            Features = features.AsSupported(),
            Rack = null,
            Fenced = false,
            LogDirs = [.. node.LogDirs],
        };
    }

    private void Adopt(AdoptedTopic topic, List<IMessage> records)
    {
        var id = topic.Id.IsZero ? randomness.NewUuid() : topic.Id;
        records.Add(new TopicRecord { Name = topic.Name, TopicId = id });
        foreach (var (name, value) in topic.Configs)
            records.Add(ConfigsImage.Record(ConfigResource.Topic, topic.Name, name, value));
        for (var i = 0; i < topic.Epochs.Length; i++)
        {
            var epoch = new LeaderEpoch(topic.Epochs[i].Value + 1);
            records.Add(new PartitionImage(nodeId, epoch, [nodeId], [nodeId])
            {
                Directories = [node.Locate(new TopicPartition(topic.Name, i), Uuid.Zero)],
            }.Record(id, i));
        }
    }

    /// <summary>
    /// The change that makes this node a partition's only replica, and its leader unless the replica is offline; null
    /// if none is needed.
    /// </summary>
    private PartitionChangeRecord? Change(TopicImage topic, int number)
    {
        var partition = topic.Partitions[number];
        if (!partition.Replicas.Contains(nodeId))
        {
            throw new UnservableMetadataException(
                $"Cannot serve {topic.Name}-{number}: its replicas are on brokers "
                + $"{string.Join(", ", partition.Replicas)}, and this is the single node {nodeId}. Reassign the "
                + "partition to this node in Kafka first, or start Kafka instead.");
        }

        if (!HasAllRecords(partition))
        {
            throw new UnservableMetadataException(
                $"This node is not in sync for {topic.Name}-{number}, so records would be missing. Let it catch up in "
                + "its former cluster first.");
        }

        var change = new PartitionChangeRecord { TopicId = topic.Id, PartitionId = number };
        var directory = node.Locate(new TopicPartition(topic.Name, number), partition.DirectoryOf(nodeId));
        var isOnline = node.LogDirs.Contains(directory);
        var leader = isOnline ? nodeId : PartitionImage.NoLeader;
        var isChanged = partition.Leader != leader || !node.WasCleanlyShutDown;
        if (isChanged)
            change.Leader = leader;
        if (isOnline ? !IsOnly(partition.Isr, nodeId) : !partition.Isr.IsEmpty)
            (change.Isr, isChanged) = (isOnline ? [nodeId] : [], true);
        if (!IsOnly(partition.Replicas, nodeId))
            (change.Replicas, isChanged) = ([nodeId], true);
        if (!IsOnly(partition.Directories, directory))
            (change.Directories, isChanged) = ([directory], true);
        if (isOnline ? !partition.EligibleLeaderReplicas.IsEmpty : !IsOnly(partition.EligibleLeaderReplicas, nodeId))
            (change.EligibleLeaderReplicas, isChanged) = (isOnline ? [] : [nodeId], true);
        if (!partition.LastKnownElr.IsEmpty)
            (change.LastKnownElr, isChanged) = ([], true);
        if (!partition.RemovingReplicas.IsEmpty)
            (change.RemovingReplicas, isChanged) = ([], true);
        if (!partition.AddingReplicas.IsEmpty)
            (change.AddingReplicas, isChanged) = ([], true);
        if (partition.LeaderRecoveryState != 0)
            (change.LeaderRecoveryState, isChanged) = (0, true);
        return isChanged ? change : null;
    }

    /// <summary>Whether this node has all the records: it is the only replica, or it was in sync.</summary>
    private bool HasAllRecords(PartitionImage partition) =>
        partition.Replicas.Length == 1 || partition.Isr.Contains(nodeId)
        || partition.EligibleLeaderReplicas.Contains(nodeId)
        || (partition.Isr.IsEmpty && partition.EligibleLeaderReplicas.IsEmpty
            && partition.LastKnownElr.Contains(nodeId));

    private static bool IsOnly<T>(ImmutableArray<T> items, T item)
        where T : struct, IEquatable<T> => items is [var only] && only.Equals(item);
}
