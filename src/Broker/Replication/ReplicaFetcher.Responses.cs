using Millrace.Base;
using Millrace.Core.Log;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Records;

namespace Millrace.Broker.Replication;

/// <content>What a follower does with the leader's response for one partition.</content>
internal sealed partial class ReplicaFetcher
{
    private const string LeaderIsDamaged = "the leader's log is damaged, and waits for a repair from another replica";

    private const string CannotSkip = "no in-sync replica can read the records there, which may end an open "
        + "transaction. Start any replica that is down, or see docs/operate/durability.md, Restoring";

    private const string DoesNotFit = "this log's offsets or leader epochs do not fit the leader's. Stop this node and "
        + "move the partition's folder out of the data directory, so that it is copied again";

    private void Apply(FollowedPartition partition, FetchResponse.PartitionData data)
    {
        var end = partition.FetchedAt;
        var (start, highWatermark) = (new Offset(data.LogStartOffset), new Offset(data.HighWatermark));
        if (partition.IsUnwritable)
        {
            partition.IsUnwritable = false;
            Delay(partition, _setup.Settings.MaxBackoffMs);
        }
        else if (data.ErrorCode == ErrorCode.OffsetOutOfRange && start != Offset.None)
        {
            // Either the leader has deleted the records that come next, or it has fewer after an unclean election.
            Truncate(partition, end < start ? start : Offset.Min(highWatermark, end));
        }
        else if (data.ErrorCode == ErrorCode.OffsetMovedToTieredStorage)
        {
            StartFromStore(partition);
        }
        else if (data.ErrorCode == ErrorCode.CorruptMessage && data.DamageEndOffset > end.Value)
        {
            SkipDamage(partition, data);
        }
        else if (data.ErrorCode != ErrorCode.None)
        {
            BackOff(partition, data.ErrorCode switch
            {
                ErrorCode.CorruptMessage => LeaderIsDamaged,
                ErrorCode.OffsetOutOfRange => DoesNotFit,
                _ => null,
            });
        }
        else if (data.DivergingEpoch.EndOffset >= 0)
        {
            var (log, common) = (partition.Replica.Log, new LeaderEpoch(data.DivergingEpoch.Epoch));
            var own = log.EndOffsetForEpoch(common).EndOffset;
            var agreed = Offset.Min(new Offset(data.DivergingEpoch.EndOffset), own == Offset.None ? end : own);
            Truncate(partition, agreed, dropsEpoch: common < log.LatestEpoch);
        }
        else if (MayContinue(partition, data))
        {
            Append(partition, data, highWatermark, start);
        }
    }

    private void Append(
        FollowedPartition partition, FetchResponse.PartitionData data, Offset highWatermark, Offset start)
    {
        var records = data.Records.Bytes.Span;
        if (partition.IsThrottled)
            _setup.Throttle.Record(records.Length, Loop.Steady);
        var replica = partition.Replica;
        switch (replica.AppendAsFollower(partition.Epoch, partition.FetchedAt, records, highWatermark, start, Loop.Now))
        {
            case CopyOutcome.Appended:
                (partition.Failures, partition.IsFailureLogged) = (0, false);
                partition.WasCorrupt = false;
                if (!records.IsEmpty || (replica.IsOpen && replica.Log.LogStartOffset > replica.Log.DurableStartOffset))
                    Prepare(partition);
                break;
            case CopyOutcome.Gap:
                // The leader compacts only committed records, so one checkpoint covers the gaps that follow too.
                SetState(partition, FollowState.Busy);
                var below = Offset.Max(new Offset(RecordBatch.FromHeader(records).BaseOffset), highWatermark);
                var doesLeaderReportRemovals = data.RemovedBelow >= 0;
                _setup.DiskWork.AllowGaps(partition, below, doesLeaderReportRemovals ? Offset.Zero : below);
                break;
            case CopyOutcome.Overlap:
                RestartWith(partition, records, highWatermark, start);
                break;
            case CopyOutcome.Unwritable:
                partition.IsUnwritable = true;
                Prepare(partition);
                break;
            case CopyOutcome.Invalid:
                partition.WasCorrupt = true;
                BackOff(partition, LeaderIsDamaged);
                break;
            default:
                BackOff(partition, null);
                break;
        }
    }

    /// <summary>
    /// Restarts the log with a batch inside which the leader's log starts. The batch is kept, because the leader would
    /// refuse a fetch at its first offset.
    /// </summary>
    private void RestartWith(
        FollowedPartition partition, ReadOnlySpan<byte> records, Offset highWatermark, Offset start)
    {
        var header = RecordBatch.FromHeader(records);
        var (first, batch) = (new Offset(header.BaseOffset), records[..header.SizeInBytes].ToArray());
        SetState(partition, FollowState.Busy);
        _setup.DiskWork.Truncate(partition, first, () =>
            partition.Replica.AppendAsFollower(partition.Epoch, first, batch, highWatermark, start, Loop.Now));
    }

    /// <param name="dropsEpoch">Whether the log's last epoch goes, which may have no record to remove.</param>
    private void Truncate(FollowedPartition partition, Offset offset, bool dropsEpoch = false)
    {
        if (offset == partition.FetchedAt && !dropsEpoch)
        {
            BackOff(partition, DoesNotFit);
            return;
        }

        SetState(partition, FollowState.Busy);
        _setup.DiskWork.Truncate(partition, offset);
    }

    /// <param name="problem">Null for errors that pass when both nodes have the same metadata.</param>
    private void BackOff(FollowedPartition partition, string? problem)
    {
        const int logged = 8;
        var backoff = new ExponentialBackoff(FirstBackoffMs, _setup.Settings.MaxBackoffMs);
        Delay(partition, backoff.DelayMs(partition.Failures++));
        if (problem is null || partition.Failures < logged || partition.IsFailureLogged)
            return;
        partition.IsFailureLogged = true;
        var offset = partition.Replica.DurableOffset;
        _setup.Log($"Cannot replicate {partition.Replica.Id.As("partition")} from node {_leader.As("leader")} at "
            + $"offset {offset.As("offset")}: {problem.As("reason")}.");
    }
}
