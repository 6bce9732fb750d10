using Millrace.Base;
using Millrace.Core.Log;
using Millrace.Core.Log.Cleaner;
using Millrace.Core.Model;
using Millrace.Core.Replication;
using Millrace.Protocol;
using Millrace.Protocol.Records;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Partitions;

/// <summary>
/// This node's replica of a partition: its log, its role, its high watermark and its waiters. Owned by
/// <see cref="LocalReplicas"/>. Until the metadata is assigned, it is the partition's sole replica.
/// 1. One lock serialises appends and changes of role. It is never held during a flush of records, except while the log
/// is being opened or truncated.
/// 2. Readers take no lock.
/// 3. The high watermark never passes the log end offset, and only a truncation lowers it.
/// 4. With several replicas, records become visible once every in-sync replica has them on stable storage.
/// 5. On a sole replica, records with acks=all become visible once they are on stable storage. Other records become
/// visible at once, unless they follow unflushed acks=all records.
/// 6. With log.flush.relaxed, records that are written count as being on stable storage.
/// 7. Commit waiters are notified of success in append order. Only a leader has any.
/// 8. A partition that a lookup returns has an open log.
/// </summary>
internal sealed partial class Partition(TopicPartition id, Uuid topicId, PartitionLog? log, IFlushQueue flushQueue)
{
    /// <summary>Checkpoint this long after an append, to bound what recovery must re-read.</summary>
    private const long CheckpointMs = 10_000;

    /// <summary>Recovery reads this much sooner than a checkpoint writes and flushes its files.</summary>
    private const long MinCrowdedCheckpointBytes = 16 << 10;

    /// <summary>Checkpoint after this many bytes, to bound what recovery must re-read.</summary>
    private const long CheckpointBytes = 32 << 20;

    private readonly Lock _lock = new();
    private PartitionLog? _log = log;
    private List<IFlushListener>? _flushWaiters;
    private int _isFailureLogged;
    private int _isFullLogged;
    private long _checkpointedBytes;
    private long _fetchedBytes;
    private Instant _unflushedSince = Instant.Never;
    private Instant _dirtySince = Instant.Never;
    private Offset _checkpointed = log?.LogEndOffset ?? Offset.Zero;

    public TopicPartition Id { get; } = id;

    public Uuid TopicId { get; } = topicId;

    /// <summary>Tracks the changes that need <see cref="Maintain"/> or a checkpoint; may be null.</summary>
    public UnsettledPartitions? Unsettled { get; init; }

    /// <summary>Whether producers outpace the disk and must wait with <see cref="AwaitProgress"/>.</summary>
    public bool IsAheadOfDisk => Log.PendingBytes >= Log.Settings.MaxPendingBytes;

    /// <summary>Slows producers down before they are that far ahead.</summary>
    public WritePacer Pacer { get; } = new();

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
    /// Appends one batch as the leader, assigning its offsets in place. A failed append is reported only through the
    /// result.
    /// </summary>
    /// <param name="committed">Is notified when the records, or those that they duplicate, are committed. With a
    /// listener the append is refused while too few replicas are in sync.</param>
    /// <param name="expected">The leader epoch that the caller relies on; null for any.</param>
    /// <param name="unlessOpen">The append is refused if this producer has an open transaction in this epoch.</param>
    /// <param name="schemas">Checks a client's records against their schemas.</param>
    public AppendResult Append(
        Span<byte> batch, AppendOrigin origin, Instant now, ICommitListener? committed, LeaderEpoch? expected = null,
        ProducerIdAndEpoch? unlessOpen = null, IBatchCheck? schemas = null)
    {
        AppendResult result;
        bool isWaiting, isSole;
        var progress = default(Progress);
        var log = Log;
        var verdict = log.Validate(batch, now, origin, schemas);
        lock (_lock)
        {
            var refusal = Refusal(expected, needsReplicas: committed is not null);
            if (refusal == ErrorCode.None)
                refusal = ProducerRefusal(batch, origin, unlessOpen);
            if (refusal != ErrorCode.None)
            {
                verdict.Recompressed?.Dispose();
                return AppendResult.Refused(refusal, Offset.None);
            }

            var leader = _leader!;
            result = log.Append(batch, verdict, LeaderEpoch, now, origin);
            if (result.Error != ErrorCode.None)
            {
                if (result.Error == ErrorCode.KafkaStorageError)
                    ResignAfterFailedAppend(leader);
                ReportFailure();
                return result;
            }

            Unsettled?.Add(this);
            isSole = leader.IsSole;
            isWaiting = committed is not null && TryWait(leader, result.NextOffset, committed);
            if (!isSole)
            {
                Watch();
                if (log.Settings.IsRelaxed)
                    progress = Advance();
            }
            else if (!isWaiting && !result.IsDuplicate && _highWatermark == result.BaseOffset.Value)
            {
                SetHighWatermark(result.NextOffset);
                progress = new Progress(HasRisen: true, IsReleasing: false);
            }
            else if (origin == AppendOrigin.Coordinator)
            {
                progress = ShowCommitted(log);
            }
        }

        if (((isWaiting || !isSole) && !log.Settings.IsRelaxed) || IsFlushDue(log, result.NextOffset))
            flushQueue.Enqueue(this);
        if (!isSole)
            NotifyListeners(onlyFollowers: true);
        if (!isWaiting)
            committed?.OnCommitted(ErrorCode.None);
        Notify(progress);
        return result;
    }

    /// <summary>Notifies the listener when the running flush, or else the next one, has finished.</summary>
    public void AwaitProgress(IFlushListener listener)
    {
        lock (_lock)
            (_flushWaiters ??= []).Add(listener);
        flushQueue.Enqueue(this);
    }

    /// <summary>Flushes the log and notifies the waiters. Blocks, and must be called by one thread at a time.</summary>
    public void Flush() => OnFlushed(Log.Flush());

    /// <summary>Notifies the waiters after the log was flushed. Called by one thread at a time.</summary>
    /// <param name="isShared">Whether the other partitions of a shared flush wait for this thread.</param>
    public void OnFlushed(ErrorCode error, bool isShared = false)
    {
        var progress = default(Progress);
        List<ICommitListener>? failed = null;
        List<IFlushListener>? flushed;
        lock (_lock)
        {
            (flushed, _flushWaiters) = (_flushWaiters, null);
            if (error == ErrorCode.None)
            {
                progress = Advance();
            }
            else
            {
                failed = TakeFailed(Instant.Never);
                Resign(_leader, Resignation.StorageFailed);
            }
        }

        for (var i = 0; i < flushed?.Count; i++)
            flushed[i].OnFlushed(error);
        Fail(failed, error);
        Notify(progress);
        if (error != ErrorCode.None)
            NotifyListeners();
        Log.PrepareRoll(savesAborts: !isShared);
        if (error == ErrorCode.None && Log.Failure is not null)
            ReportFailure();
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
        _ = Retention.Due(Log, now, HighWatermark); // Reads the segments' time indexes while appends continue.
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

    /// <summary>Rolls a segment whose records are due to go, because no append does that on a quiet topic.</summary>
    public void RollForCompaction(Instant now)
    {
        if (!LogToClean.NeedsRoll(Log, now))
            return;
        lock (_lock)
            Log.Roll(now);
        Unsettled?.Add(this);
        ReportFailure();
    }

    /// <summary>Returns the amount of data that retention would delete now.</summary>
    public Expired DueForRetention(Instant now)
    {
        var due = Retention.Due(Log, now, HighWatermark);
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
            if (!IsLeader)
                return ErrorCode.NotLeaderOrFollower;
            if (before == Offset.None)
                before = HighWatermark;
            if (before < Offset.Zero || before > HighWatermark)
                return ErrorCode.OffsetOutOfRange;
            if (Log.IsOffline)
                return ErrorCode.KafkaStorageError;
            Log.AdvanceLogStartOffset(before);
            Unsettled?.Add(this);
        }

        NotifyListeners(onlyFollowers: true);
        return ErrorCode.None;
    }

    /// <summary>
    /// Runs periodic maintenance: flushes after flush.ms, checkpoints when due, trims the file of an idle log, and
    /// deletes obsolete files. May block.
    /// </summary>
    /// <param name="isCrowded">So many logs have changed that only those with enough new bytes get a snapshot.</param>
    /// <returns>True when nothing is left to do until something changes.</returns>
    /// <exception cref="IOException">A disk operation failed; the next call retries it.</exception>
    public bool Maintain(Instant now, bool isDiskFull = false, bool isCrowded = false)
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
                CheckpointOrFreeSpace(now, isCrowded);
        }
        else
        {
            TrimZeros();
        }

        var isSettled = Log.DeleteObsolete(now, isDiskFull || Log.IsDiskFull);
        ReportFailure();
        if (Log.LacksIndexes)
        {
            flushQueue.Enqueue(this);
            isSettled = false;
        }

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

    /// <summary>Moves the recovery point as a checkpoint does, but leaves the indexes and the snapshot.</summary>
    private void AdvanceRecoveryPoint()
    {
        var end = Log.LogEndOffset;
        if (Log.FlushedOffset < end)
            flushQueue.Enqueue(this);
        Log.FlushEpochs();
        _checkpointed = end;
        _dirtySince = Instant.Never;
    }

    private void CheckpointOrFreeSpace(Instant now, bool isCrowded)
    {
        try
        {
            if (isCrowded && Log.AppendedBytes - Volatile.Read(ref _checkpointedBytes) < MinCrowdedCheckpointBytes)
                AdvanceRecoveryPoint();
            else
                Checkpoint();
        }
        catch (DiskFullException)
        {
            Log.DeleteObsolete(now, isDiskFull: true);
            throw;
        }
    }

    private void TrimZeros()
    {
        bool mustFlush;
        lock (_lock)
            mustFlush = Log.LogEndOffset == _checkpointed && Log.TrimZeros();
        if (mustFlush)
            flushQueue.Enqueue(this);
    }

    /// <summary>Whether flush.messages, the amount of unflushed data or a segment roll calls for a flush.</summary>
    private static bool IsFlushDue(PartitionLog log, Offset end) =>
        end - log.FlushedOffset >= log.Settings.FlushMessages || log.UnflushedBytes >= log.Settings.WriteBehindBytes
        || log.HasRollWork;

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
            return $"{Id.As("id")} rejects writes: the disk is full. Writes resume when space is freed.";
        if (!Log.IsDiskFull && Interlocked.Exchange(ref _isFullLogged, 0) == 1)
            return Notice.Info($"{Id.As("id")} accepts writes again.");
        return null;
    }

    /// <summary>Counts record bytes sent to a client. Thread-safe.</summary>
    public void OnFetched(int bytes) => Interlocked.Add(ref _fetchedBytes, bytes);

    /// <summary>Closes a replica that is being deleted, and fails its waiters.</summary>
    public void Close()
    {
        List<ICommitListener>? failed;
        lock (_lock)
        {
            _isClosed = true;
            if (_leader is { IsSole: false })
                _leader = null;
            failed = TakeFailed(Instant.Never);
        }

        Fail(failed, ErrorCode.UnknownTopicOrPartition);
        NotifyListeners();
    }

    /// <summary>Enqueues a flush, which logs the state change and fails the waiters if the log is offline.</summary>
    private void ReportFailure()
    {
        if ((Log.Failure is not null && Volatile.Read(ref _isFailureLogged) == 0)
            || Log.IsDiskFull != (Volatile.Read(ref _isFullLogged) == 1))
            flushQueue.Enqueue(this);
    }
}
