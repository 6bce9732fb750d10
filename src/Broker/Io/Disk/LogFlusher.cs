using System.Diagnostics;
using System.Runtime.InteropServices;
using Millrace.Base;
using Millrace.Broker.Io.Linux;
using Millrace.Broker.Partitions;
using Millrace.Core.Log;
using Millrace.Core.Model;

namespace Millrace.Broker.Io.Disk;

/// <summary>
/// Group commit: a few threads that flush partitions. Appends accumulate while a partition is being flushed, and the
/// next flush covers them all. Owned by the node.
/// 1. A partition is queued at most once and is flushed by one thread at a time.
/// 2. An append that is enqueued before a flush starts is covered by that flush or the next.
/// 3. Scheduling is fair: a continuously written partition is requeued after those that are waiting.
/// 4. A hanging flush of one log blocks only its own thread. A shared flush leaves a busy log for the next round.
/// 5. An idle thread sleeps and never spins.
/// 6. When many partitions are queued, one thread flushes the whole disk for them. No other flush starts meanwhile, so
/// that the next group can gather.
/// 7. The few logs of a <see cref="FlushGroup"/> share a flush too, if the disk has little else to write.
/// </summary>
internal sealed class LogFlusher : IFlushQueue, IDisposable
{
    private const int Idle = 0;
    private const int Queued = 1;
    private const int Flushing = 2;
    private const int FlushingAndWanted = 3;

    /// <summary>With fewer queued partitions, their own flushes in parallel are as fast as a shared one.</summary>
    private const int MinShared = 8;

    private readonly Lock _lock = new();
    private readonly Queue<Partition> _queue = new();
    private readonly PosixSemaphore _turns = new(); // at least one for each partition that a thread may take
    private readonly Thread[] _threads;
    private readonly Worker[] _workers; // one for each thread
    private readonly Action<Notice> _log;
    private readonly List<(Partition Partition, FlushMark? Mark)> _group = []; // of the running shared flush
    private readonly List<Partition> _held = []; // enqueued while a FlushGroup is open
    private int _openGroups;
    private bool _hasTakenGroup; // _group awaits a thread
    private bool _isSharing;
    private bool _isStopping;

    public LogFlusher(int threads, Action<Notice> log)
    {
        _log = log;
        _threads = new Thread[threads];
        _workers = [.. _threads.Select(_ => new Worker())];
        for (var i = 0; i < threads; i++)
        {
            var worker = _workers[i];
            _threads[i] = new Thread(() => Run(worker)) { Name = $"flusher-{i}", IsBackground = true };
            _threads[i].Start();
        }
    }

    /// <summary>Called after each flush, once all its waiters have been notified.</summary>
    public Action AfterFlush { get; init; } = () => { };

    /// <summary>The flush of the disk that all queued partitions are on; null if there is none.</summary>
    public ISharedFlush? Shared { get; init; }

    /// <summary>The flush durations of all threads. Thread-safe.</summary>
    public Histogram Durations
    {
        get
        {
            var all = new Histogram();
            foreach (var worker in _workers)
                all.Add(worker.Durations);
            return all;
        }
    }

    public long OldestFlush
    {
        get
        {
            var oldest = StallTimer.Idle;
            foreach (var worker in _workers)
            {
                var since = Volatile.Read(ref worker.BusySince);
                if (since != StallTimer.Idle && (oldest == StallTimer.Idle || since < oldest))
                    oldest = since;
            }

            return oldest;
        }
    }

    public void Enqueue(Partition partition)
    {
        Interlocked.MemoryBarrier(); // Makes the append visible to a flush that starts after this read.
        while (true)
        {
            var state = Volatile.Read(ref partition.FlushState);
            if (state is Queued or FlushingAndWanted)
                return;
            var next = state == Idle ? Queued : FlushingAndWanted;
            if (Interlocked.CompareExchange(ref partition.FlushState, next, state) != state)
                continue;
            if (next == Queued)
                Add(partition);
            return;
        }
    }

    public void BeginGroup()
    {
        lock (_lock)
            _openGroups++;
    }

    /// <summary>Starts all held flushes, also those of other open groups, so that none waits for long.</summary>
    public void EndGroup()
    {
        var isCheap = Shared?.IsWorthwhileForFew == true;
        int turns;
        lock (_lock)
        {
            _openGroups--;
            if (isCheap && !_isSharing && _held.Count > 1)
            {
                _isSharing = true;
                _held.ForEach(partition => _group.Add((partition, default)));
                Volatile.Write(ref _hasTakenGroup, true);
                turns = 1;
            }
            else
            {
                _held.ForEach(_queue.Enqueue);
                turns = _isSharing ? 0 : _held.Count;
            }
            _held.Clear();
        }

        Release(turns);
    }

    /// <summary>Flushes the queued partitions, then stops the threads.</summary>
    public void Dispose()
    {
        lock (_lock)
            _isStopping = true;
        Release(_threads.Length);
        foreach (var thread in _threads)
            thread.Join();
    }

    private void Run(Worker worker)
    {
        TimeSlice.RequestShort();
        while (true)
        {
            _turns.Wait();
            if (Interlocked.Exchange(ref _hasTakenGroup, false) || TryTakeAll(isSharing: false))
                FlushShared(worker);
            else if (Take(out var isLast) is { } partition)
                FlushAlone(partition, worker);
            else if (isLast)
                return;
        }
    }

    private void Add(Partition partition)
    {
        lock (_lock)
        {
            if (_openGroups > 0)
            {
                _held.Add(partition);
                return;
            }

            _queue.Enqueue(partition);
            if (_isSharing)
                return;
        }

        _turns.Release();
    }

    private void Release(int turns)
    {
        for (var i = 0; i < turns; i++)
            _turns.Release();
    }

    /// <summary>Returns the next partition; null if the queue is empty or waits for a shared flush.</summary>
    /// <param name="isLast">The flusher is stopping, and nothing is left for this thread.</param>
    private Partition? Take(out bool isLast)
    {
        lock (_lock)
        {
            isLast = _isStopping && !_isSharing;
            return !_isSharing && _queue.TryDequeue(out var partition) ? partition : null;
        }
    }

    /// <summary>Moves the queue to <see cref="_group"/>, if a shared flush pays and no other thread runs one.</summary>
    /// <param name="isSharing">Whether the caller has just run one.</param>
    private bool TryTakeAll(bool isSharing)
    {
        if (_queue.Count < MinShared || Shared?.IsWorthwhile(_queue.Count) != true)
            return false;
        lock (_lock)
        {
            if (_isSharing != isSharing || _queue.Count < MinShared)
                return false;
            _isSharing = true;
            while (_queue.TryDequeue(out var partition))
                _group.Add((partition, default));
            return true;
        }
    }

    private void FlushAlone(Partition partition, Worker worker)
    {
        do
        {
            // A full fence: a thread that saw the partition as queued has appended before the flush starts.
            Interlocked.Exchange(ref partition.FlushState, Flushing);
            var begin = worker.BeginStep();
            Flush(partition, begin);
            Finish(worker, begin);
        }
        while (IsWantedAgain(partition) && !TryRequeue(partition));
    }

    /// <summary>Runs shared flushes while enough partitions gather, then hands the queue back to all threads.</summary>
    private void FlushShared(Worker worker)
    {
        do
        {
            var begin = worker.BeginStep();
            foreach (ref var member in CollectionsMarshal.AsSpan(_group))
            {
                Interlocked.Exchange(ref member.Partition.FlushState, Flushing);
                member.Mark = member.Partition.IsOpen ? member.Partition.Log.TryMarkForFlush() : null;
            }

            var isFlushed = Shared!.TryFlush();
            foreach (var (partition, mark) in _group)
            {
                worker.BeginStep(); // A large group takes long on a busy CPU, which is no stall.
                var isDone = isFlushed && partition.IsOpen
                    ? mark is not null && Flush(partition, begin, mark)
                    : Flush(partition, begin);
                if (!isDone || IsWantedAgain(partition))
                    Requeue(partition);
            }

            _group.Clear();
            Finish(worker, begin);
        }
        while (TryTakeAll(isSharing: true));

        int turns;
        lock (_lock)
        {
            _isSharing = false;
            turns = _queue.Count + (_isStopping ? _threads.Length : 0);
        }

        Release(turns);
    }

    private static bool IsWantedAgain(Partition partition) =>
        Interlocked.CompareExchange(ref partition.FlushState, Idle, Flushing) != Flushing;

    /// <summary>
    /// Requeues the partition. Returns false if no other is waiting; the caller then flushes it again.
    /// </summary>
    private bool TryRequeue(Partition partition)
    {
        lock (_lock)
        {
            if (_queue.Count == 0)
                return false;
        }

        Requeue(partition);
        return true;
    }

    private void Requeue(Partition partition)
    {
        Volatile.Write(ref partition.FlushState, Queued);
        Add(partition);
    }

    /// <summary>Flushes the log, unless a shared flush has covered it up to a mark, and notifies its waiters.</summary>
    /// <returns>False if the mark could not be confirmed, so that the log needs another flush.</returns>
    private bool Flush(Partition partition, long begin, FlushMark? flushedTo = null)
    {
        try
        {
            var log = partition.Log;
            var durable = log.DurableBytes;
            if ((flushedTo is { } mark ? log.TryConfirm(mark) : log.Flush()) is not { } outcome)
                return false;
            partition.OnFlushed(outcome, isShared: flushedTo is not null);
            partition.Pacer.OnFlushed(log.DurableBytes - durable, Stopwatch.GetElapsedTime(begin), log.Settings);
            if (partition.TakeFailure() is { } notice)
                _log(notice);
        }
        catch (Exception failure) when (failure is not InvariantBrokenException)
        {
            _log.Error($"Flushing {partition.Id.As("partition_id")} failed: {failure.As("failure")}");
        }

        return true;
    }

    private void Finish(Worker worker, long begin)
    {
        Volatile.Write(ref worker.BusySince, StallTimer.Idle);
        worker.Durations.Record(Stopwatch.GetElapsedTime(begin));
        AfterFlush();
    }

    /// <summary>What other threads read about one flush thread.</summary>
    private sealed class Worker
    {
        /// <summary>The timestamp at which its current step began.</summary>
        public long BusySince;

        public Histogram Durations { get; } = new();

        /// <summary>Returns the timestamp.</summary>
        public long BeginStep()
        {
            var now = Stopwatch.GetTimestamp();
            Volatile.Write(ref BusySince, now);
            return now;
        }
    }
}
