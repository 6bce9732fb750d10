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
    public Func<RecordPlace?> Current { get; set; } = () => null;

    public void Drop(DroppedRecord record) => Skip(record.Message, Current());

    public void Drop(DroppedRow row) => Skip(row.Message, row.Place ?? Current());

    public void Warn(string message) => notice(message);

    private void Skip(string message, RecordPlace? place)
    {
        if (++_count <= MaxListed)
        {
            notice(place is var (topic, partition, offset)
                ? $"skipped {topic}-{partition}, offset {offset}: {message}"
                : $"skipped a row: {message}");
        }
        else if (_count == _nextReport)
        {
            notice($"{_count} records have been skipped so far");
            _nextReport *= 10;
        }
    }
}
