using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Schemas.Changes;

namespace Millrace.Connect.Sinks.Tasks;

/// <summary>
/// The fetched records of one partition that wait for their turn. They stay in their batches, which may be compressed,
/// until those before them have left, and only the first record is converted.
/// </summary>
/// <param name="start">Where reading starts.</param>
/// <param name="firstEnd">Where the partition ended at that time.</param>
internal sealed class TransactionLane(TopicPartition id, long start, long firstEnd)
{
    /// <summary>What a waiting record occupies besides its bytes, roughly.</summary>
    private const int RecordOverhead = 200;
    private readonly Queue<Waiting> _records = [];
    private readonly Queue<Fetch> _fetches = [];

    /// <summary>The last decoded record. Only the next batch shows whether it also covers markers.</summary>
    private ReadRecord? _last;

    public TopicPartition Id => id;

    public long FirstEnd => firstEnd;

    /// <summary>The offset after the fetched records.</summary>
    public long Fetched { get; private set; } = start;

    /// <summary>The offset after the records that have left.</summary>
    public long Position { get; private set; } = start;

    public long Bytes { get; private set; }

    public bool IsEmpty => _records.Count == 0 && _fetches.Count == 0;

    /// <summary>The first record, if it is an event that waits for its transaction.</summary>
    public (SinkItem Item, EventPlace Place)? Event { get; set; }

    /// <summary>The first record; null if only transaction markers and aborted records were fetched.</summary>
    public ReadRecord? First => Decoded().Peek().Record;

    /// <param name="batches">Decodes the fetched batches one by one.</param>
    /// <param name="bytes">Their size as they were fetched.</param>
    /// <param name="end">The offset after the records and the markers that follow them.</param>
    public void Add(IEnumerable<List<ReadRecord>> batches, int bytes, long end)
    {
        _fetches.Enqueue(new Fetch(batches.GetEnumerator(), bytes, end));
        Bytes += bytes;
        Fetched = end;
    }

    /// <summary>Removes the first record, and returns the item that covers it.</summary>
    /// <param name="converted">What became of the record; default if there is nothing to write.</param>
    public SinkItem Take(SinkItem converted = default)
    {
        var (record, to) = Decoded().Dequeue();
        Bytes -= SizeOf(record);
        Position = to;
        Event = null;
        return converted with { Partition = id, To = to };
    }

    private static int SizeOf(ReadRecord? record) => RecordOverhead + (record?.OwnLength ?? 0);

    /// <summary>Returns the decoded records, after decoding the next batch if there are none.</summary>
    private Queue<Waiting> Decoded()
    {
        while (_records.Count == 0 && _fetches.TryPeek(out var fetch))
        {
            if (!fetch.Batches.MoveNext())
            {
                Enqueue(_last, fetch.End);
                _last = null;
                Bytes -= _fetches.Dequeue().Bytes;
                break;
            }
            foreach (var record in fetch.Batches.Current)
            {
                if (_last is not null)
                    Enqueue(_last, _last.Offset + 1);
                _last = record;
            }
        }
        return _records;
    }

    private void Enqueue(ReadRecord? record, long to)
    {
        _records.Enqueue(new Waiting(record, to));
        Bytes += SizeOf(record);
    }

    private readonly record struct Waiting(ReadRecord? Record, long To);

    private sealed record Fetch(IEnumerator<List<ReadRecord>> Batches, int Bytes, long End);
}
