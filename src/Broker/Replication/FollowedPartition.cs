using Millrace.Broker.Partitions;
using Millrace.Core.Model;
using Millrace.Protocol;

namespace Millrace.Broker.Replication;

/// <summary>A replica that a <see cref="ReplicaFetcher"/> copies in one leader epoch. Owned by that fetcher.</summary>
internal sealed class FollowedPartition : IFlushListener
{
    private readonly ILoop _loop;
    private readonly Action _resume;

    public FollowedPartition(Partition replica, LeaderEpoch epoch, ILoop loop, Action<FollowedPartition> resume) =>
        (Replica, Epoch, _loop, _resume) = (replica, epoch, loop, () => resume(this));

    public Partition Replica { get; }

    public LeaderEpoch Epoch { get; }

    public FollowState State { get; set; }

    /// <summary>The fetch offset that the leader was last sent.</summary>
    public Offset FetchedAt { get; set; }

    /// <summary>Whether the leader's fetch session has the partition.</summary>
    public bool IsInSession { get; set; }

    /// <summary>Whether the partition is in its fetcher's list of those that the next request must mention.</summary>
    public bool IsChanged { get; set; }

    /// <summary>Whether the next request reports that the log cannot be written, so that it leaves the ISR.</summary>
    public bool IsUnwritable { get; set; }

    /// <summary>The failures in a row.</summary>
    public int Failures { get; set; }

    public bool IsFailureLogged { get; set; }

    /// <summary>Whether the next request has the leader verify the batch that this replica has refused.</summary>
    public bool WasCorrupt { get; set; }

    /// <summary>The leader's count of removals when this replica began to copy into an empty log; null if it did not.
    /// </summary>
    public int? CopiesSinceRemovals { get; set; }

    /// <summary>Whether the next refill is due to compaction, and not to damage.</summary>
    public bool HasMissedRemovals { get; set; }

    /// <summary>The check that precedes the next refill; null if none has begun.</summary>
    public LeaderCopyCheck? LeaderCheck { get; set; }

    public bool IsThrottled => Replica.ReplicaSettings.ThrottledAsFollower.Contains(Replica.Id.Partition);

    /// <summary>Makes the next refill copy the whole log. A truncation below its start also clears its producers.
    /// </summary>
    public void MarkForCopy()
    {
        HasMissedRemovals = true;
        Replica.Log.LostFrom = Offset.Max(Replica.Log.LogStartOffset + -1, Offset.Zero);
    }

    /// <summary>Tells the fetcher that the disk work is done. Thread-safe.</summary>
    public void Resume() => _loop.Post(_resume);

    public void OnFlushed(ErrorCode error) => Resume();
}

internal enum FollowState
{
    /// <summary>The whole log is on stable storage, so its end may be reported.</summary>
    Ready,

    /// <summary>The log is being flushed or truncated.</summary>
    Busy,

    /// <summary>The log waits to be opened, as all do after a start.</summary>
    Opening,

    /// <summary>The partition waits after an error, or for the throttle.</summary>
    Delayed,

    /// <summary>The partition waits for remote storage, which no other partition must wait for.</summary>
    Loading,

    Removed,
}
