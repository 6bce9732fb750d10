using Millrace.Client;
using Millrace.Connect.Verifying;

namespace Millrace.Connect.Sinks.Tasks;

/// <summary>A key's last record.</summary>
/// <param name="HasRow">Whether the target must have the key's row.</param>
/// <param name="IsPartial">Whether the record lacks an unchanged value.</param>
internal readonly record struct LastChange(TopicPartition Partition, long Offset, bool HasRow, bool IsPartial)
{
    /// <summary>Orders the records of different partitions.</summary>
    public long Timestamp { get; init; }

    /// <summary>Whether another partition has a record of the key with the same timestamp.</summary>
    public bool IsTied { get; init; }
}

/// <summary>What a sink's verification knows of one topic, by its name after transforms. Owned by one task.</summary>
internal sealed class ComparedTopic(string name) : TableResult(name)
{
    /// <summary>The merged records so far of the keys whose last record is partial.</summary>
    private readonly Dictionary<string, SinkRecord> _partial = [];

    private SinkRecord? _lastTruncate;

    public Dictionary<string, LastChange> Keys { get; } = [];

    /// <summary>The rows by the records' own keys, if the topic is compacted and so holds a table.</summary>
    public TopicRows OwnRows { get; } = new();

    /// <summary>The keys of the source's rows, if the target is compared with those.</summary>
    public HashSet<string> Scanned { get; } = [];

    /// <summary>The keys with a record that is newer than the comparison. Null stands for a truncate.</summary>
    public HashSet<string?> Changed { get; } = [];

    /// <summary>The target's rows that have a compared key.</summary>
    public long Found { get; set; }

    /// <summary>All of the target's rows; null if that is unknown or says nothing.</summary>
    public long? Counted { get; set; }

    /// <summary>Takes the next record of a partition. The partitions are read in no common order.</summary>
    /// <param name="key">Null for a truncate.</param>
    public void Apply(SinkRecord record, string? key, bool leavesRow)
    {
        if (key is null)
        {
            Truncate(record);
            return;
        }
        var hasMoved = Keys.TryGetValue(key, out var other) && other.Partition != record.Partition;
        if (hasMoved && other.Timestamp > record.Timestamp)
            return;
        var isTruncated = _lastTruncate is { } truncate && truncate.Partition != record.Partition
            && truncate.Timestamp > record.Timestamp;
        var isPartial = record.Row?.Values.Any(value => value.IsUnchanged) == true;
        Keys[key] = new LastChange(record.Partition, record.Offset, leavesRow && !isTruncated, isPartial)
        {
            Timestamp = record.Timestamp,
            IsTied = (hasMoved || other.IsTied) && other.Timestamp == record.Timestamp,
        };
    }

    /// <summary>After the last record: expects each of <see cref="OwnRows"/>, whatever other rows did to its key.
    /// </summary>
    public void ExpectRows(Action<string, string> differs)
    {
        foreach (var rows in OwnRows.ByTargetKey())
        {
            if (rows.Count() is > 1 and var count)
                differs(rows.Key, $"stands for {count} rows of the topic, and the target can keep only one");
            else if (!Keys[rows.Key].IsTied)
                Keys[rows.Key] = rows.First();
        }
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

    private void Truncate(SinkRecord truncate)
    {
        if (_lastTruncate is null || truncate.Timestamp >= _lastTruncate.Timestamp)
            _lastTruncate = truncate;
        foreach (var (key, last) in Keys.ToList())
        {
            if (last.Partition == truncate.Partition || last.Timestamp <= truncate.Timestamp)
                Keys[key] = last with { HasRow = false };
        }
    }
}
