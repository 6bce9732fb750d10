using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Sinks.Tasks;

/// <summary>Where a change event stands in its source transaction. Both orders count from 1.</summary>
internal readonly record struct EventPlace(string Transaction, long Order, long OrderInTable)
{
    /// <summary>Returns null for a record outside any transaction, such as a snapshot's row or a tombstone.</summary>
    public static EventPlace? Of(Struct? value)
    {
        var isEvent = value is not null && ChangeReader.IsEnvelope(value);
        if (!isEvent || value!.Child("transaction") is not { } block || block["id"].Text is not { } id)
            return null;
        return new(TransactionEnd.IdOf(id), block["total_order"].AsInt64, block["data_collection_order"].AsInt64);
    }
}

/// <summary>The fetched records of one partition that wait for their turn. Only the first one is converted.</summary>
/// <param name="start">Where reading starts.</param>
/// <param name="firstEnd">Where the partition ended at that time.</param>
internal sealed class TransactionLane(TopicPartition id, long start, long firstEnd)
{
    /// <summary>What a waiting record occupies besides its bytes, roughly.</summary>
    private const int RecordOverhead = 200;
    private readonly Queue<Waiting> _records = [];

    public TopicPartition Id => id;

    public long FirstEnd => firstEnd;

    /// <summary>The offset after the fetched records.</summary>
    public long Fetched { get; private set; } = start;

    /// <summary>The offset after the records that have left.</summary>
    public long Position { get; private set; } = start;

    public long Bytes { get; private set; }

    public bool IsEmpty => _records.Count == 0;

    /// <summary>The first record, if it is an event that waits for its transaction.</summary>
    public (SinkItem Item, EventPlace Place)? Event { get; set; }

    /// <summary>The first record; null if only transaction markers and aborted records were fetched.</summary>
    public ReadRecord? First => _records.Peek().Record;

    /// <param name="end">The offset after the records and the markers that follow them.</param>
    public void Add(IEnumerable<ReadRecord> records, long end)
    {
        ReadRecord? last = null;
        foreach (var record in records)
        {
            if (last is not null)
                Enqueue(last, last.Offset + 1);
            last = record;
        }
        Enqueue(last, end);
        Fetched = end;
    }

    /// <summary>Removes the first record, and returns the item that covers it.</summary>
    /// <param name="converted">What became of the record; default if there is nothing to write.</param>
    public SinkItem Take(SinkItem converted = default)
    {
        var (record, to) = _records.Dequeue();
        Bytes -= SizeOf(record);
        Position = to;
        Event = null;
        return converted with { Partition = id, To = to };
    }

    private static int SizeOf(ReadRecord? record) =>
        RecordOverhead + (record?.Key?.Length ?? 0) + (record?.Value?.Length ?? 0);

    private void Enqueue(ReadRecord? record, long to)
    {
        _records.Enqueue(new Waiting(record, to));
        Bytes += SizeOf(record);
    }

    private readonly record struct Waiting(ReadRecord? Record, long To);
}
