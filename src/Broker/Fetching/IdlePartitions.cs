using Millrace.Broker.Partitions;

namespace Millrace.Broker.Fetching;

/// <summary>
/// Collects the changes to the partitions that a follower's session has set aside as idle, and passes them on to the
/// fetch that waits. Owned by a <see cref="FetchSession"/>. Thread-safe.
/// 1. A fetch is not called after it has unregistered.
/// </summary>
internal sealed class IdlePartitions
{
    private readonly Lock _lock = new();
    private readonly Queue<FetchPartition> _changed = new();
    private IAppendListener? _waiter;

    /// <summary>Takes the place of an earlier request's fetch, whose response the follower no longer wants.</summary>
    public void Listen(IAppendListener waiter)
    {
        lock (_lock)
            _waiter = waiter;
    }

    public void Unlisten(IAppendListener waiter)
    {
        lock (_lock)
        {
            if (_waiter == waiter)
                _waiter = null;
        }
    }

    /// <summary>
    /// Also a partition that is no longer idle notifies the fetch, which listens only to those that were active when
    /// it began to wait.
    /// </summary>
    public void OnChanged(FetchPartition partition)
    {
        lock (_lock)
        {
            if (partition.IsWatched)
                _changed.Enqueue(partition);
            partition.IsWatched = false;
            _waiter?.OnAppended();
        }
    }

    /// <summary>Queues the partition at its next change.</summary>
    public void Watch(FetchPartition partition)
    {
        lock (_lock)
            partition.IsWatched = true;
    }

    public FetchPartition? TakeChanged()
    {
        lock (_lock)
            return _changed.TryDequeue(out var partition) ? partition : null;
    }
}
