using Millrace.Protocol.Wire;

namespace Millrace.Core.Share;

/// <summary>
/// A share group member's fetch session on one connection: its partitions, in the order they were added. Owned by
/// <see cref="ShareSessions"/>.
/// </summary>
internal sealed class ShareSession(ShareSessionKey key, object connection)
{
    private readonly List<ShareSessionPartition> _partitions = [];
    private readonly HashSet<(Uuid Topic, int Partition)> _present = [];

    public ShareSessionKey Key { get; } = key;

    /// <summary>The session's connection; the session ends when it closes.</summary>
    public object Connection { get; } = connection;

    /// <summary>The session epoch that the next request must carry.</summary>
    public int NextEpoch { get; private set; } = 1;

    /// <summary>True once the session has ended; no client waits for its fetches any longer.</summary>
    public bool IsEnded { get; internal set; }

    public IReadOnlyList<ShareSessionPartition> Partitions => _partitions;

    /// <summary>
    /// Adds and removes partitions. Returns false and changes nothing if more than <paramref name="capacity"/> would be
    /// added.
    /// </summary>
    public bool TryUpdate(
        IEnumerable<(Uuid Topic, int Partition)> added, IEnumerable<(Uuid Topic, int Partition)> forgotten,
        int capacity)
    {
        var wanted = new List<ShareSessionPartition>();
        foreach (var (topic, partition) in added)
        {
            if (_present.Contains((topic, partition)))
                continue;
            if (wanted.Count == capacity)
                return false;
            wanted.Add(new ShareSessionPartition(topic, partition));
        }

        foreach (var partition in wanted)
            if (_present.Add((partition.TopicId, partition.Partition)))
                _partitions.Add(partition);
        var count = _present.Count;
        foreach (var partition in forgotten)
            _present.Remove(partition);
        if (_present.Count < count)
            _partitions.RemoveAll(partition => !_present.Contains((partition.TopicId, partition.Partition)));
        return true;
    }

    /// <summary>Advances the epoch. It wraps around to 1, because 0 opens a session.</summary>
    public void AdvanceEpoch() => NextEpoch = NextEpoch == int.MaxValue ? 1 : NextEpoch + 1;
}

/// <summary>The group and member that own a session.</summary>
internal readonly record struct ShareSessionKey(string GroupId, string MemberId);

/// <summary>A partition of a session.</summary>
internal sealed class ShareSessionPartition(Uuid topicId, int partition)
{
    public Uuid TopicId { get; } = topicId;

    public int Partition { get; } = partition;

    public SharePartitionKey KeyIn(string groupId) => new(groupId, TopicId, Partition);

    /// <summary>Set after an error, so that the next response includes the partition even if it has no data.</summary>
    public bool MustBeNamed { get; set; }
}
