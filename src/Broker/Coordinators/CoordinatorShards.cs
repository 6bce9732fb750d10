using System.Collections.Immutable;
using Millrace.Base;
using Millrace.Broker.Cluster;
using Millrace.Broker.Partitions;
using Millrace.Core.Controller;
using Millrace.Core.Coordinators;
using Millrace.Core.Groups;
using Millrace.Core.Model;
using Millrace.Protocol;

namespace Millrace.Broker.Coordinators;

/// <summary>
/// The shards of one kind of coordinator on this node. The metadata publisher alone changes them; readers take no lock.
/// 1. A shard belongs to one leader epoch of one partition.
/// 2. <see cref="Image"/> is replaced after the resignations that it causes. A request that was checked against it
/// therefore names no topic that is unknown to the next coordinator.
/// </summary>
internal abstract class CoordinatorShards<TCore>(string topic, ShardSetup setup) : ICoordinators
    where TCore : class, ICoordinatorCore
{
    private volatile ImmutableSortedDictionary<int, CoordinatorShard<TCore>> _shards =
        ImmutableSortedDictionary<int, CoordinatorShard<TCore>>.Empty;

    private volatile State _state = new(ClusterImage.Empty, []);

    public string Topic => topic;

    /// <summary>The last published image, through which the coordinators see topics.</summary>
    public ClusterImage Image => _state.Image;

    /// <summary>The shards of the partitions that this node leads, in partition order.</summary>
    public IEnumerable<CoordinatorShard<TCore>> Shards => _shards.Values;

    /// <summary>The error for a listing of all shards, which would be incomplete while one is loading.</summary>
    public ErrorCode ListingError =>
        Shards.Any(shard => shard.IsLoading) ? ErrorCode.CoordinatorLoadInProgress : ErrorCode.None;

    /// <summary>Returns the number of the key's partition; null until the topic exists.</summary>
    public int? PartitionOf(string key) =>
        _state.Partitions.Length is var count and > 0 ? GroupPartition.For(key, count) : null;

    /// <summary>Returns the node that coordinates the key; null if the topic or the leader does not exist.</summary>
    public int? LeaderOf(string key) =>
        _state.Partitions is { Length: > 0 } all && all[GroupPartition.For(key, all.Length)].Leader is var id and >= 0
            ? id
            : null;

    /// <summary>Returns the key's shard; null if this node is not its coordinator.</summary>
    public CoordinatorShard<TCore>? Find(string key) => PartitionOf(key) is { } partition ? Find(partition) : null;

    public CoordinatorShard<TCore>? Find(int partition) => _shards.GetValueOrDefault(partition);

    /// <summary>The error for a request that the key's shard did not serve.</summary>
    public ErrorCode ErrorFor(string key) => Find(key)?.Unavailable ?? ErrorCode.NotCoordinator;

    public void OnElected(Partition partition, LeaderEpoch epoch)
    {
        var former = Find(partition.Id.Partition);
        if (former?.Partition == partition && former.Epoch == epoch)
            return;
        Invariant.That(former?.Partition != partition || former.Epoch < epoch);
        _shards = _shards.SetItem(partition.Id.Partition, new(partition, epoch, NewCore, setup, Send));
        former?.Close();
    }

    public void OnResigned(int partition)
    {
        var former = Find(partition);
        _shards = _shards.Remove(partition);
        former?.Close();
    }

    public virtual void Publish(ClusterImage image)
    {
        foreach (var shard in Shards)
            shard.Publish(image);
        _state = new State(image, image.Find(topic)?.Partitions ?? []);
    }

    protected abstract TCore NewCore(ClusterImage image);

    /// <summary>Routes a core's message, once all decisions before it are committed.</summary>
    protected abstract void Send(CoordinatorShard<TCore> shard, CoordinatorMessage message);

    private sealed record State(ClusterImage Image, ImmutableArray<PartitionImage> Partitions);
}
