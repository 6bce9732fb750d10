using Millrace.Broker.Partitions;
using Millrace.Core.Log;
using Millrace.Core.Model;
using Millrace.Protocol;

namespace Millrace.Broker.Coordinators;

/// <summary>
/// Appends transaction markers to the partitions that this node leads. A marker for groups' offsets passes through
/// their shard.
/// </summary>
internal sealed class MarkerWriter(LocalReplicas replicas, GroupCoordinators groups, IClock clock)
{
    /// <summary>
    /// Writes one marker. The callback runs once, when the marker is committed or has failed, on any thread and
    /// possibly with locks held.
    /// </summary>
    public void Write(
        TopicPartition id, ProducerIdAndEpoch producer, TransactionMarker marker, bool raisesEpoch,
        Action<ErrorCode> written)
    {
        var listener = new Written(written);
        var error = replicas.FindLeader(id.Topic, id.Partition, out var partition);
        if (partition is not null)
        {
            error = id.Topic != groups.Topic
                ? partition.AppendMarker(producer, marker, raisesEpoch, clock.Now, listener)
                : groups.Find(id.Partition)?.EndTransaction(producer, marker, raisesEpoch, listener)
                    ?? ErrorCode.NotLeaderOrFollower;
        }

        if (error != ErrorCode.None)
            written(error);
    }

    /// <summary>Lets the markers of a transaction share a flush.</summary>
    public FlushGroup GroupFlushes(IReadOnlyList<TopicPartition> ids) =>
        ids is [var first, _, ..] && replicas.Find(first.Topic, first.Partition) is { } partition
            ? partition.GroupFlushes() : default;

    /// <summary>The coordinator epoch of the producer's last marker in a partition led here; else -1.</summary>
    public int CoordinatorEpochOf(TopicPartition id, long producerId)
    {
        replicas.FindLeader(id.Topic, id.Partition, out var partition);
        return partition?.CoordinatorEpochOf(producerId) ?? -1;
    }

    private sealed class Written(Action<ErrorCode> written) : ICommitListener
    {
        /// <summary>Shorter than the sender's timeout, so that one stalled partition does not fail its batch.</summary>
        public long TimeoutMs => 4_000;

        public void OnCommitted(ErrorCode error) => written(error);
    }
}
