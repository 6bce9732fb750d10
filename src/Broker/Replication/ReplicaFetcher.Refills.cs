using Millrace.Core.Log;
using Millrace.Core.Model;
using Millrace.Protocol.Messages;

namespace Millrace.Broker.Replication;

/// <content>When a follower must discard records and fetch them again, or pass some that no replica has.</content>
internal sealed partial class ReplicaFetcher
{
    /// <summary>
    /// Whether the records in a response may be appended; if not, what must come first has begun. Below the leader's
    /// <see cref="PartitionLog.RemovedBelow"/>, that needs a log that was copied from the same state of the leader's.
    /// Any other could keep a deleted key or an aborted record, whose tombstone or marker would never arrive.
    /// </summary>
    private bool MayContinue(FollowedPartition partition, FetchResponse.PartitionData data)
    {
        var (replica, removedBelow) = (partition.Replica, new Offset(data.RemovedBelow));
        if (partition.FetchedAt >= removedBelow)
            return true;
        if (!replica.IsOpen || replica.Log is { SizeInBytes: 0, ProducerCount: 0 })
            partition.CopiesSinceRemovals = data.Removals;
        if (partition.CopiesSinceRemovals != data.Removals)
        {
            CopyAgain(partition);
            return false;
        }

        if (replica.IsOpen && replica.Log.RemovedBelow >= removedBelow && replica.Log.GapsBelow >= removedBelow)
            return true;
        SetState(partition, FollowState.Busy);
        _setup.DiskWork.AllowGaps(partition, removedBelow, removedBelow);
        return false;
    }

    private void CopyAgain(FollowedPartition partition)
    {
        partition.MarkForCopy();
        if (CheckLeader(partition) == LeaderCopy.Damaged)
            BackOff(partition, LeaderIsDamaged);
        else
            Prepare(partition);
    }

    /// <summary>Starts the check that a refill needs, unless it has begun.</summary>
    private LeaderCopy CheckLeader(FollowedPartition partition)
    {
        if (partition.LeaderCheck is { } begun && begun.From == partition.Replica.Log.LostFrom)
            return begun.State;
        partition.LeaderCheck = new LeaderCopyCheck(_setup, Loop, _leader, partition, () => OnChecked(partition));
        partition.LeaderCheck.Start();
        return partition.LeaderCheck.State;
    }

    private void OnChecked(FollowedPartition partition)
    {
        if (partition.State is not (FollowState.Ready or FollowState.Delayed))
            return;
        partition.IsUnwritable = false;
        Delay(partition, 0);
        if (_isFetching)
        {
            // The leader might keep the outstanding request for long, and its response is of the former state.
            _session.Reset();
            Disconnect();
        }

        Continue();
    }

    /// <summary>Until then the replica reports that it cannot write, so that producers do not wait for it.</summary>
    private void RefillOnceChecked(FollowedPartition partition)
    {
        if (partition.LeaderCheck!.State == LeaderCopy.Unknown)
        {
            partition.IsUnwritable = true;
            SetState(partition, FollowState.Ready);
            return;
        }

        var keepFrom = partition.LeaderCheck.KeepFrom;
        partition.LeaderCheck = null;
        SetState(partition, FollowState.Busy);
        _setup.DiskWork.Refill(partition, keepFrom);
    }

    /// <summary>Skips the records that are in remote storage, so that only the leader's tail is copied.</summary>
    private void StartFromStore(FollowedPartition partition)
    {
        const string problem = "the next records are in remote storage, and this node cannot find them there";
        if (partition.Replica is not { Settings.IsTiered: true, Remote: { } remote })
        {
            BackOff(partition, problem);
            return;
        }

        SetState(partition, FollowState.Loading);
        remote.LoadHistory(history => Loop.Post(() =>
        {
            if (partition.State != FollowState.Loading)
                return;
            if (history?.EndOffset > partition.FetchedAt)
            {
                SetState(partition, FollowState.Busy);
                _setup.DiskWork.Restart(partition, history);
            }
            else
            {
                BackOff(partition, problem);
            }

            Continue();
        }));
    }

    private void SkipDamage(FollowedPartition partition, FetchResponse.PartitionData data)
    {
        var unreadable = new UnreadableEnd(new Offset(data.DamageEndOffset), new LeaderEpoch(data.DamageLeaderEpoch));
        var committed = new Offset(data.HighWatermark);
        if (partition.Replica.TrySkipAsFollower(partition.Epoch, partition.FetchedAt, unreadable, committed, Loop.Now))
            Prepare(partition);
        else
            BackOff(partition, CannotSkip);
    }
}
