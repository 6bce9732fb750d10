using Millrace.Client;

namespace Millrace.Connect.Sinks.Tasks;

/// <summary>
/// The offsets of the records that a task has taken, and that its target has yet to acknowledge. A failure makes the
/// next session read them again, so they do not count as written. Owned by one session.
/// </summary>
internal sealed class PendingRecords(bool countsTombstones)
{
    private readonly Dictionary<TopicPartition, List<Run>> _runs = [];

    public void Add(IReadOnlyList<SinkRecord> records)
    {
        List<Run>? runs = null;
        for (var i = 0; i < records.Count; i++)
        {
            var record = records[i];
            if (runs is null || record.Partition != records[i - 1].Partition)
                runs = _runs.GetValueOrDefault(record.Partition) ?? (_runs[record.Partition] = []);
            if (record.IsTombstone && !countsTombstones)
                continue;
            if (runs is [.., var last] && last.To == record.Offset)
                runs[^1] = last with { To = record.Offset + 1 };
            else
                runs.Add(new Run(record.Offset, record.Offset + 1));
        }
    }

    /// <summary>Removes a partition's records before an offset, and returns their number.</summary>
    public int Acknowledge(TopicPartition partition, long offset)
    {
        if (!_runs.TryGetValue(partition, out var runs))
            return 0;
        var count = 0L;
        var whole = 0;
        for (; whole < runs.Count && runs[whole].To <= offset; whole++)
            count += runs[whole].To - runs[whole].From;
        runs.RemoveRange(0, whole);
        if (runs is [var first, ..] && first.From < offset)
        {
            count += offset - first.From;
            runs[0] = first with { From = offset };
        }
        return (int)count;
    }

    private readonly record struct Run(long From, long To);
}
