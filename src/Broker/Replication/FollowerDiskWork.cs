using System.Collections.Concurrent;
using Millrace.Base;
using Millrace.Broker.Partitions;
using Millrace.Broker.Partitions.Tasks;
using Millrace.Core.Log;
using Millrace.Core.Model;

namespace Millrace.Broker.Replication;

/// <summary>
/// Does the followers' work that waits for the disk, on the maintenance loop of each replica's directory, and then
/// resumes the partition. If the work fails, the partition is unwritable. Thread-safe.
/// 1. The checkpoint files allow a change before the log makes it. Changes that wait together share one write.
/// 2. No checkpoint is taken in between, because checkpoints run on the same loop.
/// </summary>
internal sealed class FollowerDiskWork(IClock clock, LogDirTasks tasks, Action<Notice> log)
{
    private readonly ConcurrentDictionary<LogDir, ConcurrentQueue<Change>> _changes = new();
    private readonly RepeatedWork _work = new(log);

    public void Open(FollowedPartition partition) => DirectoryOf(partition).Maintenance.Post(() =>
    {
        partition.IsUnwritable = !partition.Replica.TryOpen();
        partition.Resume();
    });

    public void SaveCheckpoints(List<FollowedPartition> partitions, Action then) =>
        tasks.Save(partitions.Select(it => it.Replica), _ => then());

    /// <param name="removedBelow">The offset below which the leader lacks tombstones or markers.</param>
    public void AllowGaps(FollowedPartition partition, Offset below, Offset removedBelow) => Add(new Change(
        partition,
        replicaLog =>
        {
            replicaLog.AllowRemovals(removedBelow);
            DirectoryOf(partition).Checkpoints.NoteGaps(replicaLog, below);
        },
        () => partition.Replica.Log.AllowGaps(below)));

    /// <summary>Removes what the leader lacks, after copying it if it may have been acknowledged.</summary>
    public void Truncate(FollowedPartition partition, Offset offset)
    {
        var (replica, end) = (partition.Replica, partition.FetchedAt);
        DirectoryOf(partition).Maintenance.Post(() =>
        {
            var needsCopy = replica.LeaderEpoch == partition.Epoch && replica.MayDiscardAcknowledged(offset);
            if (needsCopy && !DiscardedRecords.TryKeep(replica, offset, _work, log))
            {
                Finish(partition, hasFailed: true);
                return;
            }

            Truncate(partition, offset, () => log.Info(
                $"{replica.Id.As("partition")} ended at offset {end.As("end")} and continues at "
                + $"{offset.As("offset")}, to match its leader."));
        });
    }

    /// <param name="then">Runs after the truncation, before the partition resumes.</param>
    public void Truncate(FollowedPartition partition, Offset offset, Action then)
    {
        var end = partition.FetchedAt;
        var checkpoints = DirectoryOf(partition).Checkpoints;
        Add(new Change(partition, replicaLog => checkpoints.NoteTruncation(replicaLog, offset), () =>
        {
            var wasCommitted = offset < partition.Replica.HighWatermark;
            if (!TryTruncate(partition, end, offset))
                return;

            // After an unclean election, compaction may have removed records in favour of some that are gone now.
            if (wasCommitted && offset < partition.Replica.Log.GapsBelow && partition.Replica.Log.SizeInBytes > 0)
                partition.MarkForCopy();
            then();
        }));
    }

    /// <summary>Replaces a log that ends before the store does by an empty one at the store's end.</summary>
    public void Restart(FollowedPartition partition, RemoteHistory history)
    {
        var (end, offset) = (partition.FetchedAt, history.EndOffset);
        var checkpoints = DirectoryOf(partition).Checkpoints;
        var restart = new Change(partition, replicaLog => checkpoints.NoteTruncation(replicaLog, offset, history), () =>
        {
            if (partition.Replica.Settings.IsTiered && TryTruncate(partition, end, offset, history))
            {
                log.Info($"{partition.Replica.Id.As("partition")} is copied from offset {offset.As("offset")}, "
                    + $"because the records before it are in remote storage.");
            }
        });
        DirectoryOf(partition).Maintenance.Post(() =>
        {
            var replica = partition.Replica;
            var hasRoom = replica.LeaderEpoch == partition.Epoch && replica.TryOpen() && _work.Try(
                () => replica.Log.CheckRoomFor(history), $"{replica.Id}", "can't start from remote storage",
                "starts from remote storage");
            if (hasRoom)
                Add(restart);
            else
                Finish(partition, hasFailed: true);
        });
    }

    /// <summary>
    /// Truncates a log before its first lost record, so that the rest is fetched again. Until then the replica counts
    /// as incomplete, even after a restart.
    /// </summary>
    /// <param name="keepFrom">Where to copy the log from first; None if it needs no copy.</param>
    public void Refill(FollowedPartition partition, Offset keepFrom)
    {
        if (keepFrom == Offset.None)
        {
            Refill(partition);
            return;
        }

        DirectoryOf(partition).Maintenance.Post(() =>
        {
            var replica = partition.Replica;
            if (replica.LeaderEpoch == partition.Epoch && DiscardedRecords.TryKeep(replica, keepFrom, _work, log))
                Refill(partition);
            else
                Finish(partition, hasFailed: true);
        });
    }

    private void Refill(FollowedPartition partition)
    {
        var (from, end) = (partition.Replica.Log.LostFrom, partition.Replica.Log.LogEndOffset);
        Add(new Change(
            partition,
            replicaLog =>
            {
                replicaLog.RefillTo = Offset.Max(replicaLog.RefillTo, end);
                DirectoryOf(partition).Checkpoints.NoteTruncation(replicaLog, from);
            },
            () =>
            {
                if (TryTruncate(partition, end, from))
                    ReportRefill(partition, from);
            }));
    }

    private void ReportRefill(FollowedPartition partition, Offset from)
    {
        var id = partition.Replica.Id;
        if (partition.HasMissedRemovals)
        {
            log($"{id.As("partition")} is copied again from its leader, because compaction has removed records, "
                + $"tombstones or transaction markers that this replica needs.");
        }
        else
        {
            log($"{id.As("partition")} is copied again from its leader, from offset {from.As("offset")}, because "
                + $"records were damaged or missing. Check the disk.");
        }

        partition.HasMissedRemovals = false;
    }

    private bool TryTruncate(FollowedPartition partition, Offset end, Offset offset, RemoteHistory? history = null)
    {
        var replica = partition.Replica;
        if (!replica.TruncateAsFollower(partition.Epoch, end, offset, clock.Now, history))
            return false;
        replica.Log.LimitRemovals(replica.Log.LogEndOffset);
        DirectoryOf(partition).Checkpoints.NoteGaps(replica.Log, replica.Log.GapsBelow);
        return true;
    }

    private void Add(Change change)
    {
        var directory = DirectoryOf(change.Partition);
        _changes.GetOrAdd(directory, _ => new()).Enqueue(change);
        directory.Maintenance.Post(() => Run(directory));
    }

    private static LogDir DirectoryOf(FollowedPartition partition) => partition.Replica.Directory!;

    private void Run(LogDir directory)
    {
        var changes = new List<Change>();
        while (_changes[directory].TryDequeue(out var change))
        {
            var partition = change.Partition;
            if (partition.Replica.LeaderEpoch != partition.Epoch || directory.IsOffline || !partition.Replica.TryOpen())
            {
                Finish(partition, hasFailed: true);
                continue;
            }

            change.Note(partition.Replica.Log);
            changes.Add(change);
        }

        var isAllowed = changes.Count > 0
            && _work.Try(directory.Checkpoints.Write, "The checkpoint files", "can't be written", "are written again");
        foreach (var change in changes)
        {
            if (isAllowed)
                change.Make();
            change.Partition.Replica.Unsettled?.Add(change.Partition.Replica);
            Finish(change.Partition, !isAllowed);
        }
    }

    private static void Finish(FollowedPartition partition, bool hasFailed)
    {
        partition.IsUnwritable = hasFailed;
        partition.Resume();
    }

    private sealed record Change(FollowedPartition Partition, Action<PartitionLog> Note, Action Make);
}
