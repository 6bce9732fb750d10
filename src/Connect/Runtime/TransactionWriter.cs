using System.Collections.Concurrent;
using Millrace.Connect.Runtime.Io;

namespace Millrace.Connect.Runtime;

/// <summary>
/// Takes the records of source transactions, one after the other, and hands them to the producer's thread: each
/// transaction whole, or in parts if it is large. Owned by one task; the other end by one <see
/// cref="TransactionLoop"/>. Invariants: 1. a position is handed on behind the last record of its transaction, never
/// before. 2. No more than the capacity and one part are queued.
/// </summary>
internal sealed class TransactionWriter(Topics topics, long capacity) : IRecordWriter, IDisposable
{
    /// <summary>Parts up to this size are merged, so that one request creates the topics of many tables.</summary>
    private const int SmallPart = 64 * 1024;

    private readonly BlockingCollection<TransactionPart> _parts = [];
    private readonly SemaphoreSlim _room = new(0);
    private readonly HashSet<string> _newTopics = new(StringComparer.Ordinal);
    private TransactionPart _part = new();
    private long _queued;

    public PendingRecords Pending { get; } = new();

    /// <summary>Adds a record to the open transaction; waits while the queue is full.</summary>
    public ValueTask WriteAsync(in SourceRecord record, CancellationToken cancellation)
    {
        _part.Add(record);
        if (!topics.IsKnown(record.Topic))
            _newTopics.Add(record.Topic);
        return _part.IsFull ? HandOnAsync(cancellation) : default;
    }

    /// <summary>Adds records that another task has gathered; the part is no longer the caller's.</summary>
    public async ValueTask WriteAsync(TransactionPart records, CancellationToken cancellation)
    {
        if (records is { Count: 0 } or { Batch: null, Size: <= SmallPart })
        {
            foreach (var record in records)
                await WriteAsync(record, cancellation);
            records.Dispose();
            return;
        }
        if (_part.Count > 0)
            await HandOnAsync(cancellation);
        _part.Dispose();
        _part = records;
        foreach (var (topic, _, _) in records.Runs)
        {
            if (!topics.IsKnown(topic))
                _newTopics.Add(topic);
        }
        await HandOnAsync(cancellation);
    }

    /// <summary>Ends the open transaction: what was written and <paramref name="position"/> become visible together.
    /// </summary>
    public ValueTask CompleteAsync(SourceOffset position, CancellationToken cancellation)
    {
        _part.End = position;
        return HandOnAsync(cancellation);
    }

    /// <summary>Ends the open transaction and waits until it is on stable storage.</summary>
    public async Task CommitAsync(SourceOffset position, CancellationToken cancellation)
    {
        var committed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _part.Committed = committed;
        await CompleteAsync(position, cancellation);
        await committed.Task.WaitAsync(cancellation);
    }

    /// <summary>Waits for the next part.</summary>
    public TransactionPart Take(CancellationToken cancellation) => Taken(_parts.Take(cancellation));

    /// <summary>The next part, or null if there is none yet.</summary>
    public TransactionPart? TakeNow() => _parts.TryTake(out var part) ? Taken(part) : null;

    public void Dispose()
    {
        _parts.Dispose();
        _room.Dispose();
    }

    private TransactionPart Taken(TransactionPart part)
    {
        Interlocked.Add(ref _queued, -part.Size);
        if (_room.CurrentCount == 0)
            _room.Release();
        return part;
    }

    private async ValueTask HandOnAsync(CancellationToken cancellation)
    {
        if (_newTopics.Count > 0)
        {
            await topics.EnsureAsync(_newTopics, cancellation);
            _newTopics.Clear();
        }
        Interlocked.Add(ref _queued, _part.Size);
        Pending.Written(_part);
        _parts.Add(_part, cancellation);
        _part = new TransactionPart();
        while (Volatile.Read(ref _queued) > capacity)
            await _room.WaitAsync(cancellation);
    }
}
