using Millrace.Broker.Partitions;
using Millrace.Core.Share;
using Millrace.Protocol;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Share;

/// <summary>
/// The partitions that share groups read from this node.
/// 1. Each key has at most one open instance.
/// 2. Only keys with state in the share coordinator are cached, so requests cannot create unbounded entries.
/// </summary>
internal sealed class SharedPartitions
{
    private readonly Lock _lock = new();
    private readonly Dictionary<SharePartitionKey, SharedPartition> _partitions = [];
    private readonly Func<string, ShareSettings> _settings;

    /// <param name="coordinators">The coordinators that store the states.</param>
    /// <param name="timers">The loop on which acquisition locks expire.</param>
    /// <param name="settings">The settings of a group.</param>
    public SharedPartitions(ShareCoordinators coordinators, ILoop timers, Func<string, ShareSettings> settings)
    {
        Coordinators = coordinators;
        Timers = timers;
        _settings = settings;
        coordinators.OnReplaced = key => Drop(Find(key));
    }

    public ShareCoordinators Coordinators { get; }

    public ILoop Timers { get; }

    public ShareSettings SettingsOf(string groupId) => _settings(groupId);

    /// <summary>Finds or loads a share partition. Returns null, with the error for the member, on failure.</summary>
    public SharedPartition? Find(in SharePartitionKey key, Partition partition, out ErrorCode error)
    {
        error = ErrorCode.None;
        if (Find(key) is { } present)
            return present;
        var reply = Coordinators.Lead(key, partition.LeaderEpoch.Value);
        if (reply.State is not { } state)
        {
            error = ShareErrors.For(reply.ErrorCode);
            return null;
        }

        var groupId = key.GroupId;
        var shared = new SharedPartition(this, key, partition, state, () => _settings(groupId));
        lock (_lock)
        {
            if (!_partitions.TryAdd(key, shared))
                return _partitions[key];
        }

        shared.Begin();
        return shared;
    }

    /// <summary>Returns a share partition if it is already loaded.</summary>
    public SharedPartition? Find(in SharePartitionKey key)
    {
        lock (_lock)
            return _partitions.GetValueOrDefault(key);
    }

    /// <summary>Closes a share partition, so that the next lookup reloads it.</summary>
    public void Drop(SharedPartition? shared)
    {
        if (shared is null)
            return;
        lock (_lock)
        {
            if (_partitions.GetValueOrDefault(shared.Key) == shared)
                _partitions.Remove(shared.Key);
        }

        shared.Close();
    }

    /// <summary>Closes the share partitions of a deleted topic.</summary>
    public void Drop(Uuid topicId)
    {
        List<SharedPartition> dropped;
        lock (_lock)
            dropped = [.. _partitions.Values.Where(shared => shared.Key.TopicId == topicId)];
        foreach (var shared in dropped)
            Drop(shared);
    }
}
