using System.Runtime.InteropServices;
using Millrace.Client;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Sinks;

/// <summary>The offsets of one partition that a batch covers. From is the previous batch's To.</summary>
/// <param name="Partition">The partition that was read.</param>
/// <param name="From">The first offset.</param>
/// <param name="To">The offset after the last, where reading continues.</param>
public readonly record struct SinkRange(TopicPartition Partition, long From, long To);

/// <summary>Records to write at once, in each partition's order. A truncate or a migration is alone in its batch.
/// </summary>
/// <param name="records">The records; none if all in the ranges were filtered out or are dead letters.</param>
/// <param name="ranges">At most one for each partition.</param>
/// <param name="reject">Handles a refused record; without it, <see cref="RejectAsync"/> throws.</param>
public sealed class SinkBatch(
    IReadOnlyList<SinkRecord> records, IReadOnlyList<SinkRange> ranges, Func<SinkRecordException, Task>? reject = null)
{
    public IReadOnlyList<SinkRecord> Records => records;

    /// <summary>The offsets to store with the records; none in a replay.</summary>
    public IReadOnlyList<SinkRange> Ranges => ranges;

    /// <summary>Whether the records are dead letters, which are older than the task's offsets.</summary>
    public bool IsReplay { get; init; }

    /// <summary>
    /// Whether the batch ends within a source transaction. It then becomes visible and durable only with the next batch
    /// that does not, and a batch that the target refuses in between leaves it as it is.
    /// </summary>
    public bool IsPartial { get; init; }

    /// <summary>
    /// A sink with versions adds each record that the target has ignored, with the version that the target has. The
    /// runtime stops the task unless a later record has that version.
    /// </summary>
    public IList<(SinkRecord Record, long Version)> Conflicts { get; } = [];

    /// <summary>
    /// Rejects one record while the write continues. Returns once its dead letter is durable. If the connector
    /// tolerates no errors it throws, and the sink must let that pass.
    /// </summary>
    public Task RejectAsync(SinkRecord record, string? field, string reason)
    {
        var refusal = new SinkRecordException(reason, field, record);
        return reject?.Invoke(refusal) ?? Task.FromException(refusal);
    }

    /// <summary>
    /// Returns the last change of each topic and key, in the order of those last changes. Unchanged TOAST values are
    /// filled in from the key's earlier records. Records without a key all stay; those of kind Skip are left out.
    /// </summary>
    /// <param name="keyOf">What identifies a row; the record's key by default.</param>
    public IReadOnlyList<SinkRecord> Latest(Func<SinkRecord, Value>? keyOf = null)
    {
        var latest = new List<SinkRecord>(records.Count);
        var places = new Dictionary<(string, Value), int>(records.Count);
        foreach (var record in records)
        {
            if (record.Kind == ChangeKind.Skip)
                continue;
            var key = record.Kind == ChangeKind.Truncate ? default : keyOf?.Invoke(record) ?? record.Key;
            latest.Add(record);
            if (key.IsNull)
                continue;
            ref var place =
                ref CollectionsMarshal.GetValueRefOrAddDefault(places, (record.Topic, key), out var isKnown);
            if (isKnown)
                (latest[^1], latest[place]) = (record.After(latest[place]), null!);
            place = latest.Count - 1;
        }
        latest.RemoveAll(record => record is null);
        return latest;
    }
}
