using Millrace.Client.Connections;
using Millrace.Protocol.Records;

namespace Millrace.Client.Producing;

/// <summary>A topic as a producer knows it.</summary>
internal sealed class ProducerTopic(string name)
{
    public string Name => name;

    public ProducerPartition[] Partitions { get; set; } = [];

    /// <summary>The size of a full batch. It starts below the usual max.message.bytes and shrinks to fit.</summary>
    public int BatchBytes { get; set; } = 900_000;

    /// <summary>Whether a batch must be closed before the record is appended. A large record gets its own.</summary>
    public bool Overflows(RecordBatchBuilder batch, in Record record) => batch.Count > 0
        && batch.SizeInBytes + record.Key.Length + record.Value.Length + record.HeaderBytes.Length > BatchBytes;
}

/// <summary>A batch with its sequence numbers, kept until it is acknowledged. Every attempt sends the same bytes.
/// </summary>
internal sealed class SealedBatch(RecordBatchBuilder records)
{
    public RecordBatchBuilder Records { get; } = records;

    public Memory<byte> Bytes { get; } = records.BuildMemory();
}

/// <summary>
/// A producer's state in one partition. Invariants:
/// 1. The unacknowledged batches have consecutive sequence numbers, and they are sent and removed in that order.
/// 2. The first <see cref="Sent"/> of them have been sent since the last failure.
/// </summary>
internal sealed class ProducerPartition(ProducerTopic topic, int index) : IDisposable
{
    /// <summary>Far below the time after which a broker forgets an idle producer.</summary>
    private const long RememberedMs = 60_000;

    private int _sequence;
    private long _knownUntil;

    public ProducerTopic Topic => topic;

    public int Index => index;

    /// <summary>Null while the partition has no leader.</summary>
    public BrokerEndpoint? Leader { get; set; }

    /// <summary>The batch that records are appended to; null if there are none.</summary>
    public RecordBatchBuilder? Open { get; set; }

    /// <summary>The size of the last batch, with which the next one is allocated.</summary>
    public int LastBytes { get; private set; } = 1024;

    public List<SealedBatch> Unacknowledged { get; } = [];

    public int Sent { get; set; }

    /// <summary>
    /// Whether a batch is ready to be sent. A broker that does not know the producer accepts any sequence number, so it
    /// would append a second batch although it refused the first. Pipelining therefore waits for an acknowledgement.
    /// </summary>
    public bool IsReady => Sent < Unacknowledged.Count && (Sent == 0 || Environment.TickCount64 < _knownUntil);

    /// <summary>Assigns the next sequence numbers to a batch and takes ownership of it.</summary>
    public void Seal(RecordBatchBuilder records, long producerId, short epoch)
    {
        (records.ProducerId, records.ProducerEpoch, records.BaseSequence) = (producerId, epoch, _sequence);
        records.IsTransactional = true;
        _sequence = After(records);
        LastBytes = Math.Min(records.SizeInBytes, topic.BatchBytes);
        Unacknowledged.Add(new SealedBatch(records));
    }

    /// <summary>Removes the first batch, which the broker has acknowledged.</summary>
    public void Acknowledge()
    {
        Unacknowledged[0].Records.Dispose();
        Unacknowledged.RemoveAt(0);
        Sent--;
        _knownUntil = Environment.TickCount64 + RememberedMs;
    }

    /// <summary>Replaces the first batch by smaller ones in which every record keeps its sequence number.</summary>
    public void SplitFirst()
    {
        using var whole = Unacknowledged[0].Records;
        topic.BatchBytes = Math.Min(topic.BatchBytes, whole.SizeInBytes / 2);
        var parts = new List<RecordBatchBuilder>();
        foreach (var record in whole.Appended)
        {
            if (parts.Count == 0 || topic.Overflows(parts[^1], record))
                parts.Add(new RecordBatchBuilder(topic.BatchBytes)
                {
                    Compression = whole.Compression,
                    CompressionLevel = whole.CompressionLevel,
                    IsTransactional = true,
                    ProducerId = whole.ProducerId,
                    ProducerEpoch = whole.ProducerEpoch,
                    BaseSequence = parts.Count == 0 ? whole.BaseSequence : After(parts[^1]),
                });
            parts[^1].Append(record with { OffsetDelta = parts[^1].Count });
        }
        Unacknowledged.RemoveAt(0);
        Unacknowledged.InsertRange(0, parts.Select(part => new SealedBatch(part)));
    }

    /// <summary>Restarts the sequence numbers for a new producer epoch.</summary>
    public void Restart() => (_sequence, _knownUntil) = (0, 0);

    public void Dispose()
    {
        Open?.Dispose();
        Unacknowledged.ForEach(batch => batch.Records.Dispose());
        Unacknowledged.Clear();
        Open = null;
    }

    /// <summary>The sequence number after a batch; it wraps to 0 after int.MaxValue.</summary>
    private static int After(RecordBatchBuilder batch) =>
        (int)(((long)batch.BaseSequence + batch.Count) & int.MaxValue);
}
