using System.Collections.Concurrent;
using Millrace.Base.Config;
using Millrace.Protocol.Records;

namespace Millrace.Bench.Limits;

/// <summary>The offsets of a broker that keeps no records. Shared by its connections.</summary>
internal sealed class NullLog(HostPort address, int partitions, byte[]? batch)
{
    /// <summary>The end offset of a partition that returns the same batches forever.</summary>
    private const long FarEnd = 1L << 40;

    private readonly ConcurrentDictionary<(string Topic, int Partition), long> _ends = new();
    private readonly ConcurrentDictionary<string, ConcurrentBag<(string Topic, int Partition)>> _transactions = new();
    private int _lastProducerId;

    public HostPort Address => address;

    public int Partitions => partitions;

    /// <summary>The batch that every fetch returns; null for none.</summary>
    public byte[]? Batch => batch;

    public long NewProducerId() => Interlocked.Increment(ref _lastProducerId);

    /// <summary>Counts the batch and returns its base offset.</summary>
    public long Append(string topic, int partition, ReadOnlySpan<byte> records)
    {
        var count = RecordBatch.TryRead(records, out var read) == RecordBatchError.None ? read.LastOffsetDelta + 1 : 0;
        return Append(topic, partition, count);
    }

    public long End(string topic, int partition) =>
        batch is null ? _ends.GetValueOrDefault((topic, partition)) : FarEnd;

    public void AddToTransaction(string transactionalId, string topic, int partition) =>
        _transactions.GetOrAdd(transactionalId, _ => []).Add((topic, partition));

    /// <summary>Counts the marker that each partition of a transaction gets.</summary>
    public void EndTransaction(string transactionalId)
    {
        if (_transactions.TryRemove(transactionalId, out var added))
        {
            foreach (var (topic, partition) in added)
                Append(topic, partition, 1);
        }
    }

    private long Append(string topic, int partition, int count) =>
        _ends.AddOrUpdate((topic, partition), count, (_, end) => end + count) - count;
}
