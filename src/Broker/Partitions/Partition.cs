using Millrace.Core.Log;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Partitions;

/// <summary>
/// A partition that this node leads: its log, its high watermark and its waiters. Owned by
/// <see cref="TopicPartitions"/>.
/// 1. One lock serialises appends. It is never held while waiting, except while the log is being opened.
/// 2. Readers take no lock.
/// 3. The high watermark only grows and never passes the log end offset.
/// 4. Records with acks=all become visible once they are on stable storage. Other records become visible at once,
/// unless they follow unflushed acks=all records. With log.flush.relaxed all are visible at once.
/// 5. Flush waiters are notified in append order.
/// 6. A partition that a lookup returns has an open log.
/// </summary>
internal sealed partial class Partition(TopicPartition id, Uuid topicId, PartitionLog? log, IFlushQueue flushQueue)
{
    /// <summary>Checkpoint this long after an append, to bound what recovery must re-read.</summary>
    private const long CheckpointMs = 10_000;

    /// <summary>Checkpoint after this many bytes, to bound what recovery must re-read.</summary>
    private const long CheckpointBytes = 32 << 20;

    private readonly Lock _lock = new();
    private readonly Queue<FlushWaiter> _flushWaiters = new();
    private readonly List<IFlushListener> _progressWaiters = [];
    private readonly List<IFlushListener> _released = []; // used by the single running flush
    private readonly Lock _readersLock = new();
    private readonly HashSet<IAppendListener> _listeners = [];
    private PartitionLog? _log = log;
    private long _highWatermark = log?.LogEndOffset.Value ?? 0;
    private int _isFailureLogged;
    private int _isFullLogged;
    private long _checkpointedBytes;
    private long _fetchedBytes;
    private Instant _unflushedSince = Instant.Never;
    private Instant _dirtySince = Instant.Never;
    private Offset _checkpointed = log?.LogEndOffset ?? Offset.Zero;

    public TopicPartition Id { get; } = id;

    public Uuid TopicId { get; } = topicId;

    /// <summary>The epoch of this node's leadership. The metadata publisher sets it; it never decreases.</summary>
    public LeaderEpoch LeaderEpoch { get; set; }

    /// <summary>Tracks the changes that need <see cref="Maintain"/> or a checkpoint; may be null.</summary>
    public UnsettledPartitions? Unsettled { get; init; }

    /// <summary>The offset below which consumers can read.</summary>
    public Offset HighWatermark
    {
        get
        {
            _ = Log; // Opening the log initializes the high watermark.
            return new Offset(Volatile.Read(ref _highWatermark));
        }
    }

    /// <summary>The end of what read_committed shows: the high watermark, or the first open transaction.</summary>
    public Offset LastStableOffset => Log.LastStableOffset(HighWatermark);

    /// <summary>Whether producers outpace the disk and must wait with <see cref="AwaitProgress"/>.</summary>
    public bool IsAheadOfDisk => Log.PendingBytes >= Log.Settings.MaxPendingBytes;

    /// <summary>The record bytes sent to clients since startup.</summary>
    public long FetchedBytes => Interlocked.Read(ref _fetchedBytes);

    /// <summary>Serialises changes to the log. Never held while waiting for a flush.</summary>
    internal Lock Gate => _lock;

    /// <summary>Nonzero while the partition is queued in <see cref="UnsettledPartitions"/>.</summary>
    internal int UnsettledState;

    /// <summary>Nonzero while the partition is queued for an early checkpoint.</summary>
    internal int HurryState;

    /// <summary>The partition's state in the flush queue, which owns this field.</summary>
    internal int FlushState;

    /// <summary>
    /// Appends one batch, assigning its offsets in place. <paramref name="durable"/> is notified when the records are
    /// on stable storage. A failed append is reported only through the result.
    /// </summary>
    public AppendResult Append(Span<byte> batch, AppendOrigin origin, Instant now, IFlushListener? durable)
    {
        AppendResult result;
        bool mustFlush;
        var isVisible = false;
        var verdict = Log.Validate(batch, now, origin);
        lock (_lock)
        {
            result = Log.Append(batch, verdict, LeaderEpoch, now, origin);
            if (result.Error != ErrorCode.None)
            {
                ReportFailure();
                return result;
            }

            Unsettled?.Add(this);
            var end = result.NextOffset;
            if (durable is null || Log.Settings.IsRelaxed)
            {
                isVisible = !result.IsDuplicate && HighWatermark == result.BaseOffset;
                if (isVisible)
                    SetHighWatermark(end);
                mustFlush = false;
            }
            else
            {
                mustFlush = Log.FlushedOffset < end;
                if (mustFlush)
                    _flushWaiters.Enqueue(new FlushWaiter(end, durable));
            }
        }

        if (mustFlush || result.NextOffset - Log.FlushedOffset >= Log.Settings.FlushMessages
            || Log.UnflushedBytes >= Log.Settings.WriteBehindBytes)
            flushQueue.Enqueue(this);
        if (!mustFlush)
            durable?.OnFlushed(ErrorCode.None);
        if (isVisible)
            NotifyListeners();
        return result;
    }

    /// <summary>Notifies the listener when all records appended so far are on stable storage.</summary>
    public void AwaitFlush(IFlushListener listener)
    {
        bool mustFlush;
        lock (_lock)
        {
            mustFlush = Log.FlushedOffset < Log.LogEndOffset && !Log.Settings.IsRelaxed;
            if (mustFlush)
                _flushWaiters.Enqueue(new FlushWaiter(Log.LogEndOffset, listener));
        }

        if (mustFlush)
            flushQueue.Enqueue(this);
        else
            listener.OnFlushed(ErrorCode.None);
    }

    /// <summary>Notifies the listener when the running flush, or else the next one, has finished.</summary>
    public void AwaitProgress(IFlushListener listener)
    {
        lock (_lock)
            _progressWaiters.Add(listener);
        flushQueue.Enqueue(this);
    }

    /// <summary>Flushes the log and notifies the waiters. Blocks, and must be called by one thread at a time.</summary>
    public void Flush()
    {
        var error = Log.Flush();
        var flushed = Log.FlushedOffset;
        var isVisible = false;
        lock (_lock)
        {
            while (_flushWaiters.TryPeek(out var next) && (error != ErrorCode.None || next.End <= flushed))
                _released.Add(_flushWaiters.Dequeue().Listener);
            _released.AddRange(_progressWaiters);
            _progressWaiters.Clear();
            if (error == ErrorCode.None)
            {
                // With no waiter left, the records after the flushed ones need no flush to become visible.
                var visible = _flushWaiters.Count == 0 ? Log.LogEndOffset : flushed;
                isVisible = visible > HighWatermark;
                if (isVisible)
                    SetHighWatermark(visible);
            }
        }

        try
        {
            foreach (var listener in _released)
                listener.OnFlushed(error);
        }
        finally
        {
            _released.Clear(); // Each listener is called at most once, even if one throws.
        }

        if (isVisible || error != ErrorCode.None)
            NotifyListeners();
        if (Log.AppendedBytes - Volatile.Read(ref _checkpointedBytes) >= CheckpointBytes)
            Unsettled?.Hurry(this);
    }

    /// <summary>
    /// Deletes segments beyond the time or size limit, expires inactive producers, and releases the memory of idle
    /// segments.
    /// </summary>
    /// <returns>The amount of data deleted.</returns>
    public Expired ApplyRetention(Instant now)
    {
        Expired deleted;
        var start = Log.LogStartOffset;
        lock (_lock)
        {
            deleted = Retention.Due(Log, now, HighWatermark);
            Retention.Apply(Log, now, HighWatermark);
            Log.RemoveExpiredProducers(now);
        }

        if (Log.LogStartOffset != start)
            Unsettled?.Add(this);
        else
            deleted = default;
        Log.ReleaseIdle();
        ReportFailure();
        return deleted;
    }

    /// <summary>Returns the amount of data that retention would delete now.</summary>
    public Expired DueForRetention(Instant now)
    {
        Expired due;
        lock (_lock)
            due = Retention.Due(Log, now, HighWatermark);
        Log.ReleaseIdle();
        return due;
    }

    /// <summary>
    /// Advances the log start offset (DeleteRecords); -1 means the high watermark. Earlier records become unreadable at
    /// once, and the next checkpoint makes that durable.
    /// </summary>
    public ErrorCode DeleteRecords(Offset before)
    {
        lock (_lock)
        {
            if (before == Offset.None)
                before = HighWatermark;
            if (before < Offset.Zero || before > HighWatermark)
                return ErrorCode.OffsetOutOfRange;
            if (Log.IsOffline)
                return ErrorCode.KafkaStorageError;
            Log.AdvanceLogStartOffset(before);
            Unsettled?.Add(this);
            return ErrorCode.None;
        }
    }

    /// <summary>
    /// Runs periodic maintenance: flushes after flush.ms, checkpoints when due, trims the file of an idle log, and
    /// deletes obsolete files. May block.
    /// </summary>
    /// <returns>True when nothing is left to do until something changes.</returns>
    /// <exception cref="IOException">A disk operation failed; the next call retries it.</exception>
    public bool Maintain(Instant now, bool isDiskFull = false)
    {
        var end = Log.LogEndOffset;
        if (Log.FlushedOffset < end)
        {
            if (_unflushedSince == Instant.Never)
                _unflushedSince = now;
            if (now.Milliseconds - _unflushedSince.Milliseconds >= Log.Settings.FlushMs)
                flushQueue.Enqueue(this);
        }
        else
        {
            _unflushedSince = Instant.Never;
        }

        if (end != _checkpointed)
        {
            if (_dirtySince == Instant.Never)
                _dirtySince = now;
            if (now.Milliseconds - _dirtySince.Milliseconds >= CheckpointMs)
                Checkpoint();
        }
        else
        {
            TrimZeros();
        }

        var isSettled = Log.DeleteObsolete(now, isDiskFull || Log.IsDiskFull);
        ReportFailure();
        return Log.IsOffline
            || (isSettled && end == _checkpointed && end == Log.FlushedOffset && end == HighWatermark);
    }

    /// <summary>
    /// Writes a checkpoint, so that recovery skips the records so far. Call on the thread of <see cref="Maintain"/>.
    /// </summary>
    /// <exception cref="IOException">The checkpoint failed, so recovery will read more.</exception>
    public void Checkpoint()
    {
        LogCheckpoint? checkpoint;
        lock (_lock)
        {
            Volatile.Write(ref _checkpointedBytes, Log.AppendedBytes);
            checkpoint = Log.BeginCheckpoint();
        }

        if (checkpoint is null)
            return;
        Log.WriteCheckpoint(checkpoint);
        _checkpointed = checkpoint.Offset;
        _dirtySince = Instant.Never;
    }

    private void TrimZeros()
    {
        bool mustFlush;
        lock (_lock)
            mustFlush = Log.LogEndOffset == _checkpointed && Log.TrimZeros();
        if (mustFlush)
            flushQueue.Enqueue(this);
    }

    private void SetHighWatermark(Offset offset)
    {
        Volatile.Write(ref _highWatermark, offset.Value);
        Log.OnHighWatermark(offset);
    }

    /// <summary>
    /// Returns a log message, once each, when the log goes offline, the disk fills up, or writes resume; otherwise
    /// null.
    /// </summary>
    public Notice? TakeFailure()
    {
        if (Log.Failure is { } failure && Interlocked.Exchange(ref _isFailureLogged, 1) == 0)
            return Notice.Error($"{Id.As("id")} is offline: {failure.Message.TrimEnd('.').As("failure_message")}. "
                + $"Repair or replace the disk, then restart the broker.");
        if (Log.IsDiskFull && Interlocked.Exchange(ref _isFullLogged, 1) == 0)
            return $"{Id.As("id")} rejects writes: the disk is full. Writes resume when space is freed, "
                + $"for example by deleting topics.";
        if (!Log.IsDiskFull && Interlocked.Exchange(ref _isFullLogged, 0) == 1)
            return Notice.Info($"{Id.As("id")} accepts writes again.");
        return null;
    }

    /// <summary>Checks a request's leader epoch against the current one (KIP-320); -1 skips the check.</summary>
    public ErrorCode CheckLeaderEpoch(int currentLeaderEpoch) =>
        currentLeaderEpoch == LeaderEpoch.None.Value || currentLeaderEpoch == LeaderEpoch.Value ? ErrorCode.None
        : currentLeaderEpoch < LeaderEpoch.Value ? ErrorCode.FencedLeaderEpoch
        : ErrorCode.UnknownLeaderEpoch;

    /// <summary>
    /// Returns where an epoch ends (KIP-101). The current epoch starts at the log end offset until it has a record.
    /// </summary>
    public EpochEndOffset EndOffsetForEpoch(LeaderEpoch epoch)
    {
        var latest = Log.LatestEpoch;
        if (epoch <= latest || epoch > LeaderEpoch || epoch == LeaderEpoch.None)
            return Log.EndOffsetForEpoch(epoch);
        return new EpochEndOffset(
            epoch == LeaderEpoch || latest == LeaderEpoch.None ? epoch : latest, Log.LogEndOffset);
    }

    /// <summary>Counts record bytes sent to a client. Thread-safe.</summary>
    public void OnFetched(int bytes) => Interlocked.Add(ref _fetchedBytes, bytes);

    /// <summary>Registers <paramref name="listener"/> to be notified whenever records become visible.</summary>
    public void Listen(IAppendListener listener)
    {
        lock (_readersLock)
            _listeners.Add(listener);
    }

    public void Unlisten(IAppendListener listener)
    {
        lock (_readersLock)
            _listeners.Remove(listener);
    }

    /// <summary>Closes a deleted partition and fails its waiters.</summary>
    public void Close()
    {
        List<IFlushListener> released;
        lock (_lock)
        {
            _isClosed = true;
            released = [.. _flushWaiters.Select(waiter => waiter.Listener)];
            _flushWaiters.Clear();
        }

        foreach (var listener in released)
            listener.OnFlushed(ErrorCode.UnknownTopicOrPartition);
        NotifyListeners();
    }

    /// <summary>Enqueues a flush, which logs the state change and fails the waiters if the log is offline.</summary>
    private void ReportFailure()
    {
        if ((Log.Failure is not null && Volatile.Read(ref _isFailureLogged) == 0)
            || Log.IsDiskFull != (Volatile.Read(ref _isFullLogged) == 1))
            flushQueue.Enqueue(this);
    }

    private void NotifyListeners()
    {
        // A listener that registers too late to be seen here must see the new high watermark.
        Interlocked.MemoryBarrier();
        if (_listeners.Count == 0)
            return;
        lock (_readersLock)
        {
            foreach (var listener in _listeners)
                listener.OnAppended();
        }
    }

    private readonly record struct FlushWaiter(Offset End, IFlushListener Listener);
}

/// <summary>Waits for records to reach stable storage.</summary>
internal interface IFlushListener
{
    /// <summary>Called once, from any thread; an error when the storage has failed.</summary>
    void OnFlushed(ErrorCode error);
}

/// <summary>Waits for records to become visible.</summary>
internal interface IAppendListener
{
    /// <summary>Called from any thread with a lock held, so it may only set a flag and post work.</summary>
    void OnAppended();
}

/// <summary>A queue of partitions whose logs must be flushed.</summary>
internal interface IFlushQueue
{
    /// <summary>Schedules one flush that covers all appends made before it starts. Thread-safe.</summary>
    void Enqueue(Partition partition);
}
