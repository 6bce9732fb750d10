using Millrace.Client;
using Millrace.Connect.Io;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Verifying;

/// <summary>A key's last record.</summary>
/// <param name="Timestamp">Orders the records of different partitions.</param>
/// <param name="Partition">The partition's number in its <see cref="ComparedTopic"/>.</param>
/// <param name="HasRow">Whether the target must have the key's row.</param>
/// <param name="IsPartial">Whether the record lacks an unchanged value.</param>
internal readonly record struct LastChange(long Offset, long Timestamp, int Partition, bool HasRow, bool IsPartial)
{
    /// <summary>Whether another partition has a record of the key with the same timestamp.</summary>
    public bool IsTied { get; init; }

    /// <summary>How many of the <see cref="OwnRows"/> have this key in the target.</summary>
    public int Rows { get; init; }

    /// <summary>The pass over the topic that compares the key.</summary>
    public int Pass { get; init; }
}

/// <summary>What a sink's verification knows of one topic, by its name after transforms. Owned by one task.</summary>
internal sealed class ComparedTopic(string name, DigestStore store) : TableResult(name)
{
    private const long MaxPartialBytes = 64 << 20, BytesPerRecord = 1000;
    private const int NoPass = -1;

    /// <summary>The merged records so far of the keys whose last record is partial.</summary>
    private readonly Dictionary<UInt128, (SinkRecord Record, long Bytes)> _partial = [];

    private readonly OrderedDictionary<TopicPartition, bool> _partitions = [];
    private readonly OwnRows _ownRows = new(store);
    private SinkRecord? _lastTruncate;
    private long _partialBytes;

    public DigestMap<LastChange> Keys { get; } = store.NewMap<LastChange>();

    /// <summary>The keys of the source's rows, if the target is compared with those.</summary>
    public DigestMap<bool> Scanned { get; } = store.NewMap<bool>();

    public ExtraRows ExtraRows { get; } = new(store);

    /// <summary>The topics, before transforms, that have a key's last record.</summary>
    public IEnumerable<string> Origins =>
        Keys.Values.Select(last => last.Partition).Distinct().Select(number => _partitions.GetAt(number).Key.Topic);

    /// <summary>The last pass that is needed. Partial records that exceed the memory wait for a later pass.</summary>
    public int LastPass { get; private set; }

    /// <summary>The source block of its last event, from which a target may take the table's name.</summary>
    public Struct? Source { get; private set; }

    /// <summary>Takes the next record of a partition. The partitions are read in no common order.</summary>
    /// <param name="key">Null for a truncate.</param>
    /// <param name="isOfTable">Whether the record's topic is compacted, and so holds a table.</param>
    public void Apply(SinkRecord record, string? key, bool leavesRow, bool isOfTable = false)
    {
        Source = record.Source ?? Source;
        _partitions.TryAdd(record.Partition, true, out var partition);
        if (key is null)
        {
            Truncate(record, partition);
            return;
        }
        var digest = DigestStore.DigestOf(key);
        var isPartial = record.Row?.Values.Any(value => value.IsUnchanged) == true;
        var change = new LastChange(record.Offset, record.Timestamp, partition, leavesRow, isPartial);
        if (isOfTable)
            _ownRows.Apply(record, digest, change);
        var other = Keys.Find(digest) ?? change;
        var hasMoved = other.Partition != partition;
        if (hasMoved && other.Timestamp > record.Timestamp)
            return;
        var isTruncated = _lastTruncate is { } truncate && truncate.Partition != record.Partition
            && truncate.Timestamp > record.Timestamp;
        Keys.Set(digest, change with
        {
            HasRow = leavesRow && !isTruncated,
            IsTied = (hasMoved || other.IsTied) && other.Timestamp == record.Timestamp,
        });
    }

    /// <summary>After the last record: expects each of the <see cref="OwnRows"/>, whatever other rows did to its key.
    /// </summary>
    public void ExpectRows()
    {
        foreach (var row in _ownRows.Existing)
        {
            if (Keys.Find(row.TargetKey) is { } last)
                Keys.Set(row.TargetKey, (last.IsTied ? last : row.Change) with { Rows = last.Rows + 1 });
        }
    }

    /// <summary>Returns the key's whole last record if this is it, and no scan has had the key.</summary>
    public (SinkRecord Record, LastChange Change)? Last(SinkRecord record, string key, int pass)
    {
        var digest = DigestStore.DigestOf(key);
        if (Scanned.Contains(digest) || Keys.Find(digest) is not { } last || last.Pass != pass)
            return null;
        var isLast = (last.Partition, last.Offset) == (_partitions.IndexOf(record.Partition), record.Offset);
        if (!last.IsPartial)
            return isLast ? (record, last) : null;
        var bytes = BytesPerRecord + (record.Raw.Value?.Length ?? 0);
        var isKept = _partial.Remove(digest, out var previous);
        if (isKept)
            (record, bytes) = (record.After(previous.Record), Math.Max(bytes, previous.Bytes));
        _partialBytes -= previous.Bytes;
        if (isLast)
        {
            Keys.Set(digest, last with { Pass = NoPass });
            return (record, last);
        }
        if (isKept || _partialBytes < MaxPartialBytes)
        {
            _partial[digest] = (record, bytes);
            _partialBytes += bytes;
        }
        else
        {
            LastPass = pass + 1;
            Keys.Set(digest, last with { Pass = LastPass });
        }
        return null;
    }

    /// <summary>Forgets the partial records whose last record compaction has removed meanwhile.</summary>
    public void EndPass()
    {
        _partial.Clear();
        _partialBytes = 0;
    }

    private void Truncate(SinkRecord truncate, int partition)
    {
        if (_lastTruncate is null || truncate.Timestamp >= _lastTruncate.Timestamp)
            _lastTruncate = truncate;
        foreach (var (key, last) in Keys.Entries())
        {
            if (last.HasRow && (last.Partition == partition || last.Timestamp <= truncate.Timestamp))
                Keys.Set(key, last with { HasRow = false });
        }
    }
}
