using Millrace.Base;

namespace Millrace.Core.Groups;

/// <summary>
/// Offsets committed in open transactions, by producer id (KIP-447). Durable state that only
/// <see cref="GroupCoordinator.Replay"/> changes.
/// <para>The per-key and per-group counts cover all producers' offsets, and zero counts are removed.</para>
/// </summary>
internal sealed class PendingOffsets
{
    private readonly Dictionary<long, Dictionary<OffsetKey, CommittedOffset>> _producers = [];
    private readonly Dictionary<OffsetKey, int> _keys = [];
    private readonly Dictionary<string, int> _groups = [];

    public bool Has(in OffsetKey key) => _keys.ContainsKey(key);

    public bool Has(string group) => _groups.ContainsKey(group);

    /// <summary>The keys of a group's pending offsets, in ascending order.</summary>
    public IEnumerable<OffsetKey> Of(string group) =>
        _keys.Keys.Where(key => key.Group == group)
            .OrderBy(key => key.Topic, StringComparer.Ordinal).ThenBy(key => key.Partition);

    public void Put(long producerId, in OffsetKey key, in CommittedOffset offset)
    {
        if (!_producers.TryGetValue(producerId, out var offsets))
            _producers.Add(producerId, offsets = []);
        if (offsets.TryAdd(key, offset))
            Count(key, 1);
        else
            offsets[key] = offset;
    }

    /// <summary>Removes and returns the pending offsets of a producer whose transaction ended.</summary>
    public IReadOnlyCollection<KeyValuePair<OffsetKey, CommittedOffset>> Take(long producerId)
    {
        if (!_producers.Remove(producerId, out var offsets))
            return [];
        foreach (var key in offsets.Keys)
            Count(key, -1);
        return offsets;
    }

    /// <summary>Removes a deleted offset from all open transactions, so that no commit restores it.</summary>
    public void Remove(in OffsetKey key)
    {
        if (!Has(key))
            return;
        foreach (var offsets in _producers.Values)
            if (offsets.Remove(key))
                Count(key, -1);
    }

    private void Count(in OffsetKey key, int change)
    {
        Count(_keys, key, change);
        Count(_groups, key.Group, change);
    }

    private static void Count<T>(Dictionary<T, int> counts, T key, int change)
        where T : notnull
    {
        var count = counts.GetValueOrDefault(key) + change;
        Invariant.That(count >= 0);
        if (count == 0)
            counts.Remove(key);
        else
            counts[key] = count;
    }
}
