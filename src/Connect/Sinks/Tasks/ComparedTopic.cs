using Millrace.Client;

namespace Millrace.Connect.Sinks.Tasks;

/// <summary>A key's last record.</summary>
/// <param name="HasRow">Whether the target must have the key's row.</param>
/// <param name="IsPartial">Whether the record lacks an unchanged value.</param>
internal readonly record struct LastChange(TopicPartition Partition, long Offset, bool HasRow, bool IsPartial);

/// <summary>What a sink's verification knows of one topic, by its name after transforms. Owned by one task.</summary>
internal sealed class ComparedTopic
{
    /// <summary>The merged records so far of the keys whose last record is partial.</summary>
    private readonly Dictionary<string, SinkRecord> _partial = [];

    public Dictionary<string, LastChange> Keys { get; } = [];

    /// <summary>The keys of the source's rows, if the target is compared with those.</summary>
    public HashSet<string> Scanned { get; } = [];

    public Dictionary<string, string> Differences { get; } = [];

    /// <summary>The target's rows that have a compared key.</summary>
    public long Found { get; set; }

    /// <summary>All of the target's rows; null if that is unknown or says nothing.</summary>
    public long? Counted { get; set; }

    /// <summary>The unchanged values of which no record has the earlier value.</summary>
    public long Unknown { get; set; }

    public int Excused { get; private set; }

    /// <summary>The target's rows that have none of the compared keys.</summary>
    public long Extra => Math.Max(0, Counted - Found ?? 0);

    /// <param name="key">Null for a truncate.</param>
    public void Apply(SinkRecord record, string? key, bool leavesRow)
    {
        if (key is not null)
            Keys[key] = new LastChange(
                record.Partition, record.Offset, leavesRow, record.Row?.Values.Any(value => value.IsUnchanged) == true);
        foreach (var truncated in key is null ? Keys.Keys.ToList() : [])
            Keys[truncated] = Keys[truncated] with { HasRow = false };
    }

    /// <summary>Returns the key's whole last record if this is it; otherwise null.</summary>
    public SinkRecord? Last(SinkRecord record, string key)
    {
        if (!Keys.TryGetValue(key, out var last))
            return null;
        if (last.IsPartial && _partial.Remove(key, out var previous))
            record = record.After(previous);
        if ((last.Partition, last.Offset) == (record.Partition, record.Offset))
            return record;
        if (last.IsPartial)
            _partial[key] = record;
        return null;
    }

    /// <summary>Forgets the difference of a key that has a newer record; all of them after a truncate.</summary>
    public void Excuse(string? key)
    {
        var before = Differences.Count;
        if (key is null)
            Differences.Clear();
        else
            Differences.Remove(key);
        Excused += before - Differences.Count;
        Counted = null;
    }
}
