using System.Runtime.ExceptionServices;
using Millrace.Base;

namespace Millrace.Streams.Workers;

/// <summary>Work that any of a view's threads may run. It can be started again after it has finished.</summary>
internal abstract class Job
{
    /// <summary>Whether it is queued or running. The lock of its <see cref="WorkerThreads"/> guards it.</summary>
    public bool IsPending { get; set; }

    public ExceptionDispatchInfo? Error { get; set; }

    public abstract void Run();
}

/// <summary>
/// The threads that help one view's own. They start with the first jobs and end when they are idle. They are not the
/// thread pool's, whose few threads must stay free for fetches and requests. Thread-safe.
/// </summary>
internal sealed class WorkerThreads(int count) : IDisposable
{
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(2);

    private readonly List<Job> _queue = [];
    private int _threads;
    private int _running;
    private bool _isStopped;

    /// <summary>How many jobs were offered to other threads.</summary>
    public long Started { get; private set; }

    /// <param name="isUrgent">Whether it goes before the queued jobs.</param>
    public void Start(Job job, bool isUrgent)
    {
        lock (_queue)
        {
            if (_isStopped)
                return;
            Invariant.That(!job.IsPending);
            job.IsPending = true;
            Started++;
            _queue.Insert(isUrgent ? 0 : _queue.Count, job);
            if (_threads < count && _queue.Count > _threads - _running)
            {
                new Thread(Work) { IsBackground = true, Name = "SQL worker" }.Start();
                _threads++;
            }
            Monitor.PulseAll(_queue);
        }
    }

    /// <summary>Takes a job back; returns false if a thread has begun it.</summary>
    public bool TryWithdraw(Job job)
    {
        lock (_queue)
        {
            if (!_queue.Remove(job))
                return false;
            job.IsPending = false;
            return true;
        }
    }

    /// <summary>Runs queued jobs until this one has finished, and throws its error.</summary>
    public void Finish(Job job)
    {
        while (NextUntilFinished(job) is { } next)
            Run(next, isWorker: false);
        job.Error?.Throw();
    }

    /// <summary>Forgets the queued jobs, and waits for the running ones.</summary>
    public void Dispose()
    {
        lock (_queue)
        {
            _isStopped = true;
            _queue.Clear();
            Monitor.PulseAll(_queue);
            while (_running > 0)
                Monitor.Wait(_queue);
        }
    }

    private Job? NextUntilFinished(Job job)
    {
        lock (_queue)
        {
            while (job.IsPending && _queue.Count == 0)
                Monitor.Wait(_queue);
            return job.IsPending ? Take(Math.Max(0, _queue.IndexOf(job))) : null;
        }
    }

    private void Work()
    {
        while (NextUntilIdle() is { } next)
            Run(next, isWorker: true);
    }

    private Job? NextUntilIdle()
    {
        lock (_queue)
        {
            for (var isWoken = true; isWoken && _queue.Count == 0 && !_isStopped;)
                isWoken = Monitor.Wait(_queue, IdleTimeout);
            if (_queue.Count == 0)
            {
                _threads--;
                return null;
            }
            _running++;
            return Take(0);
        }
    }

    private Job Take(int index)
    {
        var job = _queue[index];
        _queue.RemoveAt(index);
        return job;
    }

    private void Run(Job job, bool isWorker)
    {
        try
        {
            job.Run();
        }
        catch (Exception e)
        {
            job.Error = ExceptionDispatchInfo.Capture(e);
        }
        lock (_queue)
        {
            job.IsPending = false;
            _running -= isWorker ? 1 : 0;
            Monitor.PulseAll(_queue);
        }
    }
}
