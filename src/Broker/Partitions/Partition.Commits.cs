using Millrace.Base;
using Millrace.Core.Model;
using Millrace.Core.Replication;
using Millrace.Protocol;

namespace Millrace.Broker.Partitions;

/// <content>The high watermark and the requests that wait for it.</content>
internal sealed partial class Partition
{
    private readonly Queue<CommitWaiter> _waiters = new();
    private readonly List<ICommitListener> _released = []; // used by the one thread that is releasing
    private int _releases; // 0: no thread is releasing; above 1: it must look again
    private Offset _awaitedEnd; // the highest offset that a listener has waited for
    private long _highWatermark = log?.LogEndOffset.Value ?? 0;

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

    /// <summary>The offset below which this replica counts as having the records on stable storage.</summary>
    public Offset DurableOffset => _log is not { } log ? Offset.Zero
        : log.Settings.IsRelaxed ? log.LogEndOffset
        : log.FlushedOffset;

    /// <summary>Notifies the listener when all records appended so far are committed.</summary>
    /// <param name="expected">The leader epoch that the caller relies on; null for any.</param>
    public void AwaitCommit(ICommitListener listener, LeaderEpoch? expected = null)
    {
        ErrorCode error;
        var isWaiting = false;
        var log = Log;
        lock (_lock)
        {
            error = Refusal(expected, needsReplicas: false);
            if (error == ErrorCode.None && Committed(_leader!) < log.LogEndOffset)
            {
                if (_leader!.IsUnderMinIsr)
                    error = ErrorCode.NotEnoughReplicasAfterAppend;
                else
                    isWaiting = TryWait(_leader, log.LogEndOffset, listener);
            }
        }

        if (isWaiting)
            flushQueue.Enqueue(this);
        else
            listener.OnCommitted(error);
    }

    private Offset Committed(LeaderReplica leader) =>
        leader.IsSole ? DurableOffset : Offset.Min(new Offset(_highWatermark), DurableOffset);

    /// <summary>Queues the listener, unless the records below the offset are committed. Call under the lock.</summary>
    private bool TryWait(LeaderReplica leader, Offset end, ICommitListener listener)
    {
        if (end <= Committed(leader))
            return false;
        var deadline = Instant.Never;
        if (!leader.IsSole)
        {
            deadline = Leaders!.Steady + listener.TimeoutMs;
            Watch();
        }

        _waiters.Enqueue(new CommitWaiter(end, listener, deadline));
        _awaitedEnd = Offset.Max(_awaitedEnd, end);
        return true;
    }

    /// <summary>
    /// Raises the high watermark and takes the waiters that it releases. Call under the lock, and pass the result to
    /// <see cref="Notify"/> afterwards.
    /// </summary>
    private Progress Advance()
    {
        if (_leader is not { } leader || _log is not { } log)
            return default;
        var durable = DurableOffset;

        // On a sole replica, records that no request waits for need no flush to become visible.
        var visible = !leader.IsSole ? leader.HighWatermark(durable)
            : _awaitedEnd <= durable ? log.LogEndOffset
            : durable;
        var hasRisen = visible.Value > _highWatermark;
        if (hasRisen)
            SetHighWatermark(visible);
        var isReleasing = _waiters.Count > 0 && Interlocked.Increment(ref _releases) == 1;
        if (isReleasing)
            TakeCommitted();
        return new Progress(hasRisen, isReleasing);
    }

    private void TakeCommitted()
    {
        var committed = _leader is { } leader ? Committed(leader) : Offset.None;
        while (_waiters.TryPeek(out var next) && next.End <= committed)
            _released.Add(_waiters.Dequeue().Listener);
    }

    /// <summary>Removes the waiters whose deadline is not after <paramref name="due"/>. Call under the lock.</summary>
    private List<ICommitListener>? TakeFailed(Instant due)
    {
        List<ICommitListener>? failed = null;
        for (var left = _waiters.Count; left > 0; left--)
        {
            var waiter = _waiters.Dequeue();
            if (waiter.Deadline <= due)
                (failed ??= []).Add(waiter.Listener);
            else
                _waiters.Enqueue(waiter);
        }

        return failed;
    }

    private static void Fail(List<ICommitListener>? failed, ErrorCode error)
    {
        for (var i = 0; i < failed?.Count; i++)
            failed[i].OnCommitted(error);
    }

    private void Notify(Progress progress)
    {
        if (progress.IsReleasing)
            Release();
        if (progress.HasRisen)
            NotifyListeners();
    }

    /// <summary>Notifies the released waiters, and those that other threads release meanwhile, in order.</summary>
    private void Release()
    {
        try
        {
            while (true)
            {
                foreach (var listener in _released)
                    listener.OnCommitted(ErrorCode.None);
                _released.Clear();
                if (Interlocked.CompareExchange(ref _releases, 0, 1) == 1)
                    return;
                lock (_lock)
                {
                    _releases = 1;
                    TakeCommitted();
                }
            }
        }
        catch
        {
            _released.Clear(); // Each listener is called at most once, even if one throws.
            Volatile.Write(ref _releases, 0);
            throw;
        }
    }

    private void SetHighWatermark(Offset offset)
    {
        Invariant.That(offset.Value >= _highWatermark && offset <= _log!.LogEndOffset);
        Volatile.Write(ref _highWatermark, offset.Value);
        _log.OnHighWatermark(offset);
    }

    private readonly record struct CommitWaiter(Offset End, ICommitListener Listener, Instant Deadline);

    private readonly record struct Progress(bool HasRisen, bool IsReleasing);
}
