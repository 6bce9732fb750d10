using Millrace.Streams.Inputs;
using Millrace.Streams.Operators;

namespace Millrace.Streams.Queries;

/// <summary>Turns what a statement drops into notices for its client: the first few, and then every tenfold.</summary>
internal sealed class StatementLog(Action<string> notice) : IQueryLog
{
    private const int MaxListed = 3;

    private long _count;
    private long _nextReport = 10;

    /// <summary>Names the input record that is being processed.</summary>
    public Func<(InputPartition Partition, long Offset)?> Current { get; set; } = () => null;

    public void Drop(DroppedRecord record) => Skip(record.Message);

    public void Drop(DroppedRow row) => Skip(row.Message);

    public void Warn(string message) => notice(message);

    private void Skip(string message)
    {
        if (++_count <= MaxListed)
        {
            notice(Current() is var (partition, offset)
                ? $"skipped {partition.Input.Relation.Topic}-{partition.Index}, offset {offset}: {message}"
                : $"skipped a row: {message}");
        }
        else if (_count == _nextReport)
        {
            notice($"{_count} records have been skipped so far");
            _nextReport *= 10;
        }
    }
}
