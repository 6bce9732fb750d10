using System.Runtime.InteropServices;
using Millrace.Base;
using Millrace.Core.Model;
using Millrace.Protocol.Wire;

namespace Millrace.Core.Groups;

/// <summary>The group, topic and partition that an offset is committed for.</summary>
internal readonly record struct OffsetKey(string Group, string Topic, int Partition);

/// <summary>
/// A group's committed offset for one partition. Only very old records set <see cref="ExpiresAt"/>. A higher
/// <see cref="Order"/> means later in the log.
/// </summary>
internal readonly record struct CommittedOffset(
    long Offset, int LeaderEpoch, string Metadata, Instant CommittedAt, Instant ExpiresAt, Uuid TopicId)
{
    public long Order { get; init; }
}

/// <summary>
/// The committed offsets of all groups of a shard. Durable state that only <see cref="GroupCoordinator.Replay"/>
/// changes. Groups and topics without offsets have no entry.
/// </summary>
internal sealed class CommittedOffsets
{
    private static readonly Dictionary<string, Dictionary<int, CommittedOffset>> Nothing = [];

    private readonly Dictionary<string, Dictionary<string, Dictionary<int, CommittedOffset>>> _groups = [];
    private readonly Dictionary<(string Name, Uuid Id), int> _counts = [];

    /// <summary>The topics that have offsets, with the id stored in the commit, which old records lack.</summary>
    public IEnumerable<(string Name, Uuid Id)> Topics => _counts.Keys;

    public bool Has(string group) => _groups.ContainsKey(group);

    public bool TryGet(in OffsetKey key, out CommittedOffset offset)
    {
        offset = default;
        return _groups.TryGetValue(key.Group, out var topics)
            && topics.TryGetValue(key.Topic, out var partitions)
            && partitions.TryGetValue(key.Partition, out offset);
    }

    /// <summary>A group's offsets, by topic name and partition in ascending order.</summary>
    public IEnumerable<(string Topic, IEnumerable<KeyValuePair<int, CommittedOffset>> Partitions)> Of(string group) =>
        _groups.GetValueOrDefault(group, Nothing)
            .OrderBy(topic => topic.Key, StringComparer.Ordinal)
            .Select(topic => (topic.Key, topic.Value.OrderBy(partition => partition.Key).AsEnumerable()));

    /// <summary>The keys of all groups' offsets for the topic with this name and stored id.</summary>
    public IEnumerable<OffsetKey> OfTopic(string topic, Uuid id) =>
        from @group in _groups
        from partition in @group.Value.GetValueOrDefault(topic)?.AsEnumerable() ?? []
        where partition.Value.TopicId == id
        select new OffsetKey(@group.Key, topic, partition.Key);

    public void Put(in OffsetKey key, in CommittedOffset offset)
    {
        if (!_groups.TryGetValue(key.Group, out var topics))
            _groups.Add(key.Group, topics = []);
        if (!topics.TryGetValue(key.Topic, out var partitions))
            topics.Add(key.Topic, partitions = []);
        ref var stored = ref CollectionsMarshal.GetValueRefOrAddDefault(partitions, key.Partition, out var exists);
        if (exists && stored.TopicId != offset.TopicId)
            Count(key.Topic, stored.TopicId, -1);
        if (!exists || stored.TopicId != offset.TopicId)
            Count(key.Topic, offset.TopicId, 1);
        stored = offset;
    }

    public void Remove(in OffsetKey key)
    {
        if (!_groups.TryGetValue(key.Group, out var topics) || !topics.TryGetValue(key.Topic, out var partitions))
            return;
        if (partitions.Remove(key.Partition, out var removed))
            Count(key.Topic, removed.TopicId, -1);
        if (partitions.Count == 0)
            topics.Remove(key.Topic);
        if (topics.Count == 0)
            _groups.Remove(key.Group);
    }

    private void Count(string topic, Uuid id, int change)
    {
        var count = _counts[(topic, id)] = _counts.GetValueOrDefault((topic, id)) + change;
        Invariant.That(count >= 0);
        if (count == 0)
            _counts.Remove((topic, id));
    }
}
