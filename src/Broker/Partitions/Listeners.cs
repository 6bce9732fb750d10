using Millrace.Core.Model;
using Millrace.Protocol;

namespace Millrace.Broker.Partitions;

/// <summary>Waits for records to be committed: on stable storage on every in-sync replica.</summary>
internal interface ICommitListener
{
    /// <summary>How long to wait for other replicas. A partition with one replica waits for its disk alone.</summary>
    long TimeoutMs => long.MaxValue;

    /// <summary>
    /// Called once, from any thread. After an error the records may yet be committed. The errors are
    /// NOT_LEADER_OR_FOLLOWER, NOT_ENOUGH_REPLICAS_AFTER_APPEND, REQUEST_TIMED_OUT, KAFKA_STORAGE_ERROR, and
    /// UNKNOWN_TOPIC_OR_PARTITION for a deleted topic.
    /// </summary>
    void OnCommitted(ErrorCode error);
}

/// <summary>Waits for a flush of the local log.</summary>
internal interface IFlushListener
{
    /// <summary>Called once, from any thread; an error when the storage has failed.</summary>
    void OnFlushed(ErrorCode error);
}

/// <summary>Waits for records to become visible, or for the replica's role to change.</summary>
internal interface IAppendListener
{
    /// <summary>Whether the listener is a follower, which also reads above the high watermark.</summary>
    bool IsFollower => false;

    /// <summary>Called from any thread with a lock held, so it may only set a flag and post work.</summary>
    void OnAppended();
}

/// <summary>A queue of partitions whose logs must be flushed.</summary>
internal interface IFlushQueue
{
    /// <summary>Schedules one flush that covers all appends made before it starts. Thread-safe.</summary>
    void Enqueue(Partition partition);

    /// <summary>Holds new flushes until <see cref="EndGroup"/>, so that one can cover them all. Thread-safe.</summary>
    void BeginGroup()
    {
    }

    void EndGroup()
    {
    }

    /// <summary>For a <see cref="StallTimer"/>: identifies the oldest flush that is running. Thread-safe.</summary>
    long OldestFlush => StallTimer.Idle;
}

/// <summary>The appends to the logs of one commit, which may share a flush. Nothing may wait while it is open.
/// </summary>
internal readonly ref struct FlushGroup
{
    private readonly IFlushQueue? _queue;

    public FlushGroup(IFlushQueue queue) => (_queue = queue).BeginGroup();

    public void Dispose() => _queue?.EndGroup();
}
