using Millrace.Base;
using Millrace.Streams.State;
using Millrace.Streams.Workers;

namespace Millrace.Streams.Operators;

/// <summary>
/// What the exchanges of one view share: a store for each shard, and the threads. Only one batch runs at a time, so no
/// store has two users. The view's own thread calls it.
/// </summary>
/// <param name="temporaryStore">Takes the results that exceed a buffer.</param>
internal sealed class Shards(ShardedStore stores, Parallelism parallelism, Func<StateStore> temporaryStore)
    : IDisposable
{
    private readonly List<Job> _started = [];

    public ShardedStore Stores => stores;

    public Parallelism Parallelism => parallelism;

    public Func<StateStore> TemporaryStore => temporaryStore;

    public WorkerThreads Workers { get; } = new(parallelism.Threads - 1);

    /// <summary>Starts a job for each shard.</summary>
    public void Start(IEnumerable<Job> jobs)
    {
        Invariant.That(_started.Count == 0);
        _started.AddRange(jobs);
        _started.ForEach(job => Workers.Start(job, isUrgent: true));
    }

    /// <summary>Returns when no shard is in use.</summary>
    public void Finish()
    {
        _started.ForEach(Workers.Finish);
        _started.Clear();
        stores.Balance();
    }

    public void Dispose() => Workers.Dispose();
}
