using System.Buffers;
using Millrace.Connect.Journal;
using Millrace.Protocol.Records;

namespace Millrace.Connect.Sources;

/// <summary>
/// Records of one source transaction, in pooled memory. The last part carries the transaction's end position. Owned by
/// the task that fills it, then by the queue, then by the producer thread, which disposes it.
/// </summary>
/// <param name="shared">Where consecutive parts keep their bytes; null for a part with memory of its own.</param>
internal sealed class TransactionPart(RecordSpace? shared = null) : IDisposable
{
    private const int MaxRecords = 2000;
    private const int MaxBytes = 800_000; // with one more record, the part still fits in one batch
    private const int EmptySize = 256;
    private const int OwnBufferBytes = 64 << 10;
    private readonly RecordSpace _space = shared ?? new(OwnBufferBytes);
    private readonly bool _ownsSpace = shared is null;
    private SourceRecord[] _records = ArrayPool<SourceRecord>.Shared.Rent(4);
    private List<byte[]>? _buffers;
    private int _bytes;
    private TaskCompletionSource? _disposed;

    /// <summary>Holds the records when there are many for a single topic; otherwise null.</summary>
    public TopicBatch? Batch { get; init; }

    public int Count { get; private set; }

    public bool IsFull => Count >= MaxRecords || Bytes >= MaxBytes;

    /// <summary>The size in bytes, including a fixed overhead.</summary>
    public long Size => EmptySize + Bytes;

    public ISourceOffset? End { get; set; }

    /// <summary>The entries that precede the records in a journal; null for none.</summary>
    public List<JournalEntry>? Notes { get; set; }

    /// <summary>The time at which the part was queued for the producer thread.</summary>
    public long WrittenMs { get; set; }

    /// <summary>Set by a caller that waits for the commit.</summary>
    public TaskCompletionSource? Committed { get; set; }

    private int Bytes => Batch?.Records.SizeInBytes ?? _bytes;

    /// <summary>Runs of consecutive records for one topic, with the size of their keys and values.</summary>
    public IEnumerable<(string Topic, int Records, long Bytes)> Runs
    {
        get
        {
            if (Batch is not null)
            {
                yield return (Batch.Topic, Count, Bytes);
                yield break;
            }
            for (var i = 0; i < Count;)
            {
                var (topic, start, bytes) = (_records[i].Topic, i, 0L);
                for (; i < Count && ReferenceEquals(_records[i].Topic, topic); i++)
                    bytes += _records[i].Size;
                yield return (topic, i - start, bytes);
            }
        }
    }

    /// <summary>Enumerates the records, except those in <see cref="Batch"/>. They are valid until disposal.</summary>
    public ArraySegment<SourceRecord>.Enumerator GetEnumerator() =>
        new ArraySegment<SourceRecord>(_records, 0, Batch is null ? Count : 0).GetEnumerator();

    public void Add(in SourceRecord record)
    {
        if (Batch is not null)
        {
            Batch.Add(record);
            Count++;
            return;
        }
        if (Count == _records.Length)
            Grow();
        _records[Count++] = record with
        {
            Key = _space.Copy(record.Key, ref _buffers),
            Value = _space.Copy(record.Value, ref _buffers),
        };
        _bytes += record.Size;
    }

    /// <summary>Adds a last record without copying it. Its bytes must stay until the task completes.</summary>
    public Task BorrowAsync(in SourceRecord record)
    {
        Add(record with { Value = default });
        _records[Count - 1] = record;
        _bytes += record.Value.Count;
        _disposed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        return _disposed.Task;
    }

    public void Dispose()
    {
        _disposed?.TrySetResult();
        Batch?.Dispose();
        if (_ownsSpace)
            _space.Release();
        _buffers?.ForEach(RecordPool.Return);
        _buffers = null;
        _bytes = 0;
        ArrayPool<SourceRecord>.Shared.Return(_records, clearArray: true);
        (_records, Count) = ([], 0);
    }

    private void Grow()
    {
        var larger = ArrayPool<SourceRecord>.Shared.Rent(2 * _records.Length);
        _records.CopyTo(larger, 0);
        ArrayPool<SourceRecord>.Shared.Return(_records, clearArray: true);
        _records = larger;
    }
}
