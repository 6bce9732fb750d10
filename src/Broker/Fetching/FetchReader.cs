using Millrace.Broker.Partitions;
using Millrace.Core.Log.Segments;
using Millrace.Core.Model;
using Millrace.Core.Replication;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Broker.Fetching;

/// <summary>
/// Reads partitions for one attempt of a fetch, in call order and within the request's limits. A partition without new
/// data allocates nothing.
/// </summary>
internal ref struct FetchReader(FetchRequest request, int maxBytes, FetchSetup setup, IClock clock)
{
    private const sbyte ReadCommitted = 1;

    /// <summary>Kafka's replica id for a consumer that any replica serves. Repairs use it.</summary>
    public const int DebuggingReplicaId = -2;

    private static readonly AbortedTransaction[] NoneAborted = [];

    /// <summary>Bytes of records found so far.</summary>
    public long Read { get; private set; }

    /// <summary>The follower that sent the request; negative for a consumer.</summary>
    public static int ReplicaIdOf(FetchRequest request) =>
        request.ReplicaId != -1 ? request.ReplicaId : request.ReplicaState.ReplicaId;

    public FetchedPartition Look(FetchPartition fetched)
    {
        if (fetched.Replica is not { } partition)
            return FetchedPartition.Failed(fetched.Missing) with { Aborted = NoneAborted };
        var wanted = fetched.Wanted;
        if (wanted.CurrentLeaderEpoch >= 0
            && partition.CheckLeaderEpoch(wanted.CurrentLeaderEpoch) is var fenced and not ErrorCode.None)
            return FetchedPartition.Failed(fenced);
        var replicaId = ReplicaIdOf(request);
        if (replicaId >= 0)
            return ForFollower(partition, wanted, replicaId);
        var isLeader = partition.IsLeader;
        if (!isLeader && !MayReadFromFollower(partition, wanted, replicaId))
            return FetchedPartition.Failed(ErrorCode.NotLeaderOrFollower);
        var found = Offsets(partition, wanted);
        if (found.IsFailure)
            return isLeader ? found : FetchedPartition.Failed(ErrorCode.NotLeaderOrFollower);
        if (setup.SelectsByRack && isLeader && PreferredReplica(partition, new Offset(wanted.FetchOffset)) is { } other)
            return found with { PreferredReplica = other };
        var isCommitted = request.IsolationLevel == ReadCommitted;
        found = isCommitted
            ? Records(partition, wanted, found with { Aborted = NoneAborted }, found.LastStableOffset)
            : Records(partition, wanted, found, found.HighWatermark);

        // Consumers fail on CORRUPT_MESSAGE, so they get an error that they retry while another replica can help.
        return found.Error != ErrorCode.CorruptMessage || replicaId == DebuggingReplicaId ? found
            : !isLeader ? FetchedPartition.Failed(ErrorCode.NotLeaderOrFollower)
            : clock.Steady < partition.RepairingUntil ? FetchedPartition.Failed(ErrorCode.KafkaStorageError)
            : found;
    }

    /// <summary>A follower reads up to the log end, also what the leader is still flushing.</summary>
    private FetchedPartition ForFollower(Partition leader, WantedRecords wanted, int replicaId)
    {
        if (!leader.IsLeader || leader.Follower(replicaId) is not { } follower)
            return FetchedPartition.Failed(ErrorCode.NotLeaderOrFollower);
        if (leader.IsUnused && wanted.FetchOffset == 0)
            return new() { HighWatermark = Offset.Zero, LastStableOffset = Offset.Zero, LogStartOffset = Offset.Zero };
        if (!leader.TryOpen() || leader.Log.IsOffline)
        {
            leader.Resign(Resignation.StorageFailed);
            return FetchedPartition.Failed(ErrorCode.KafkaStorageError);
        }

        var found = Offsets(leader, wanted);
        if (found.IsFailure)
            return found;
        if (wanted.FetchOffset < found.LogStartOffset.Value || wanted.FetchOffset > leader.Log.LogEndOffset.Value)
            return found with { Error = ErrorCode.OffsetOutOfRange }; // The offsets tell it where to continue.
        if (MaySkipUploaded(leader, wanted))
            return FetchedPartition.Failed(ErrorCode.OffsetMovedToTieredStorage);
        if (!follower.IsInIsr && leader.ReplicaSettings.ThrottledAsLeader.Contains(leader.Id.Partition))
        {
            var throttle = setup.Topics.LeaderThrottle;
            if (throttle.IsExceeded(clock.Steady))
                return found;
            wanted = wanted with { PartitionMaxBytes = Math.Min(wanted.PartitionMaxBytes, throttle.MaxBytes) };
        }

        if (wanted.WasCorrupt)
            leader.Distrust(new Offset(wanted.FetchOffset));
        return RecordsToCopy(leader, wanted, found);
    }

    /// <summary>Adds what a follower needs to know of compaction and damage.</summary>
    private FetchedPartition RecordsToCopy(Partition leader, in WantedRecords wanted, in FetchedPartition offsets)
    {
        var log = leader.Log;
        var removals = log.Removals;
        var found = Records(leader, wanted, offsets, log.LogEndOffset);
        if (found.Error == ErrorCode.CorruptMessage && log.UnreadableFrom(new Offset(wanted.FetchOffset)) is { } end)
            return offsets with { Error = found.Error, Unreadable = end };
        if (found.Slice.Length == 0 || log.GapsBelow == Offset.Zero)
            return found;
        var removedBelow = Offset.Min(log.RemovedBelow, log.LogEndOffset);
        return log.Removals == removals ? found with { RemovedBelow = removedBelow, Removals = removals } : offsets;
    }

    /// <summary>
    /// Only a consumer that names its rack may have been sent here. One that is out of this log's range must ask the
    /// leader, since an error from here would make it reset its position.
    /// </summary>
    private readonly bool MayReadFromFollower(Partition follower, in WantedRecords wanted, int replicaId) =>
        (request.RackId.Length > 0 || replicaId == DebuggingReplicaId) && follower.IsReadableFollower
        && wanted.FetchOffset >= follower.Log.LocalStartOffset.Value
        && wanted.FetchOffset <= follower.Log.LogEndOffset.Value;

    /// <summary>The in-sync follower in the consumer's rack that is furthest ahead, if the leader is not.</summary>
    private readonly int? PreferredReplica(Partition leader, Offset from)
    {
        var brokers = setup.Topics.Image.Brokers;
        if (request.RackId.Length == 0 || brokers.Find(setup.Node.NodeId)?.Registration.Rack == request.RackId)
            return null;
        if (leader.Settings.IsTiered && !IsKeptByAll(leader, from))
            return null;
        FollowerProgress? best = null;
        foreach (var id in leader.Image.Isr)
        {
            if (leader.Follower(id) is { } follower && brokers.Find(id)?.Registration.Rack == request.RackId
                && from >= leader.Log.LogStartOffset && from >= follower.LogStart && from <= follower.Flushed
                && (best is null || follower.Flushed > best.Flushed))
                best = follower;
        }

        return best?.Id;
    }

    /// <summary>A follower may have deleted any record that is uploaded, and only the leader reads the store.</summary>
    private static bool IsKeptByAll(Partition leader, Offset from) =>
        leader.Remote?.Status is { } status && status.EndOffset != Offset.None && from >= status.EndOffset;

    /// <summary>Whether an empty follower should begin at the end of the store (KIP-1023).</summary>
    private static bool MaySkipUploaded(Partition leader, in WantedRecords wanted) =>
        leader.Remote is { FollowersSkipUploaded: true, Status: { Failure: null } status }
        && wanted.LastFetchedEpoch < 0 && wanted.FetchOffset < status.EndOffset.Value;

    /// <summary>The partition's offsets, and where the client's log diverges from it.</summary>
    private static FetchedPartition Offsets(Partition partition, in WantedRecords wanted)
    {
        var highWatermark = partition.HighWatermark;
        var found = new FetchedPartition
        {
            HighWatermark = highWatermark,
            LastStableOffset = partition.Log.LastStableOffset(highWatermark),
            LogStartOffset = partition.Log.LogStartOffset,
        };
        if (wanted.LastFetchedEpoch < 0)
            return found;
        var end = partition.EndOffsetForEpoch(new LeaderEpoch(wanted.LastFetchedEpoch));
        return end.Epoch == LeaderEpoch.None ? FetchedPartition.Failed(ErrorCode.OffsetOutOfRange)
            : end.Epoch.Value < wanted.LastFetchedEpoch || end.EndOffset.Value < wanted.FetchOffset
            ? found with { Diverging = end }
            : found;
    }

    private FetchedPartition Records(
        Partition partition, in WantedRecords wanted, in FetchedPartition found, Offset visible)
    {
        var (log, from) = (partition.Log, new Offset(wanted.FetchOffset));
        if (from < log.LogStartOffset || from > log.LogEndOffset)
            return FetchedPartition.Failed(ErrorCode.OffsetOutOfRange);
        if (from < log.LogEndOffset && (wanted.PartitionMaxBytes < 0 || request.MaxBytes < 0))
            return FetchedPartition.Failed(ErrorCode.UnknownServerError);
        var left = Math.Max(Math.Min(request.MaxBytes, maxBytes) - Read, 0);
        var limit = (int)Math.Clamp(wanted.PartitionMaxBytes, 0, left);
        var slice = ReplicaIdOf(request) is >= 0 or DebuggingReplicaId
            ? log.Read(from, limit, visible, Read == 0)
            : partition.Read(from, limit, visible, Read == 0);
        if (slice.Error != ErrorCode.None)
            return FetchedPartition.Failed(slice.Error);
        Read += slice.Length;
        if (found.Aborted is null || slice.Length == 0)
            return found with { Slice = slice };
        try
        {
            // The client discards the records of aborted transactions.
            var aborted = slice.Aborted ?? log.AbortedTransactions(from, slice.EndOffset);
            return found with { Slice = slice, Aborted = aborted };
        }
        catch (IOException)
        {
            return FetchedPartition.Failed(ErrorCode.KafkaStorageError) with { Aborted = NoneAborted };
        }
    }
}
