using Millrace.Core.Log;
using Millrace.Core.Log.Segments;
using Millrace.Core.Model;
using Millrace.Core.Tiering;
using Millrace.Protocol;

namespace Millrace.Broker.Partitions;

/// <content>The replica of a partition whose older records may be in remote storage.</content>
internal sealed partial class Partition
{
    private LeaderEpoch _comparedIn = LeaderEpoch.None; // when this leader was found to continue the store
    private bool _mayLackMarkers;

    /// <summary>Null unless the topic has used remote storage, and the node has a store.</summary>
    public IRemotePartition? Remote { get; set; }

    /// <summary>
    /// Whether the store may have records that this replica lacks, so that it must not serve as the leader before it
    /// has looked. No other leader waits for the store.
    /// </summary>
    public bool AwaitsStore => _settings.IsTiered && _comparedIn != LeaderEpoch
        && (IsUnwrittenSinceUncleanElection || MayHaveLostOnlyLog || MayHaveLostUnflushed || _mayLackMarkers);

    public bool HasRemoteRecords => Log.LogStartOffset < Log.LocalStartOffset;

    private bool IsUnwrittenSinceUncleanElection => Image.UncleanEpoch > LatestEpochIfOpen;

    private bool MayHaveLostOnlyLog => Image.Replicas.Length == 1 && !IsNew && LatestEpochIfOpen == LeaderEpoch.None;

    private bool MayHaveLostUnflushed => _settings.IsRelaxed && Image.Replicas.Length > 1 && !IsNew
        && Directory is { WereLogsClosed: false } && _log is not { AppendedBytes: > 0 };

    private LeaderEpoch LatestEpochIfOpen => _log?.LatestEpoch ?? LeaderEpoch.None;

    /// <summary>Whether this replica is the leader of an epoch, even if it <see cref="AwaitsStore"/>.</summary>
    public bool Leads(LeaderEpoch epoch) => _leader is { IsWithheld: false } && LeaderEpoch == epoch && !_isClosed;

    /// <summary>Reads for a consumer, from the log or else with <see cref="IRemotePartition.Read"/>.</summary>
    public LogSlice Read(Offset from, int maxBytes, Offset upperBound, bool atLeastOneBatch)
    {
        var slice = Log.Read(from, maxBytes, upperBound, atLeastOneBatch);
        return slice.Error != ErrorCode.OffsetMovedToTieredStorage ? slice
            : !IsLeader ? LogSlice.Failed(ErrorCode.NotLeaderOrFollower)
            : Remote?.Read(from, maxBytes, upperBound, atLeastOneBatch) ?? LogSlice.Failed(ErrorCode.KafkaStorageError);
    }

    /// <inheritdoc cref="PartitionLog.IsCached"/>
    public bool IsCached(Offset from, int maxBytes) => Remote is { } remote && from < Log.LocalStartOffset
        ? remote.IsCached(from, maxBytes)
        : Log.IsCached(from, maxBytes);

    /// <summary>Finds the first record at or after a time. Calls back at once unless the store is needed.</summary>
    /// <param name="timestamp">Null for the greatest.</param>
    public void Find(long? timestamp, Action<TimestampOffset> done)
    {
        var local = timestamp is { } time ? Log.OffsetForTimestamp(time) : Log.MaxTimestampOffset();
        if (local == TimestampOffset.Unreadable || !HasRemoteRecords)
            done(local);
        else if (Remote is { } remote)
            remote.Find(timestamp, local, done);
        else
            done(TimestampOffset.Unreadable);
    }

    /// <summary>Lets the leader serve, now that its log is known to continue the store.</summary>
    public void OnCompared(LeaderEpoch epoch) => _comparedIn = epoch;

    /// <summary>
    /// Replaces the log of a leader that <see cref="AwaitsStore"/> by an empty one at the store's end. Call it on the
    /// maintenance loop. Returns false if the replica has another role by now, or its log has failed.
    /// </summary>
    /// <exception cref="IOException">The log is unchanged.</exception>
    public bool TryRestartAsLeader(LeaderEpoch epoch, RemoteHistory history, Instant now)
    {
        lock (_lock)
        {
            if (!Leads(epoch) || !AwaitsStore)
                return false;
            var log = Log;
            log.CheckRoomFor(history);
            Unsettled?.Add(this);
            Directory!.Checkpoints.NoteTruncation(log, history.EndOffset, history);
            Directory.Checkpoints.Write();
            Truncate(history.EndOffset, now, history);
            LookForLostMarkers(log);
            log.LimitRemovals(Offset.Zero);
            (log.RefillTo, _awaitedEnd) = (Offset.Zero, Offset.Zero);
            if (_leader is { IsSole: false } leader)
                leader.ElectedAt = log.LogEndOffset;
            return !log.IsOffline;
        }
    }

    /// <summary>
    /// Writes the markers of the open transactions that begin before the store's end. Only decided transactions are
    /// uploaded, so their coordinators have completed them, and will not write the lost markers again.
    /// </summary>
    /// <param name="aborted">Those that were aborted. The others were committed.</param>
    public bool TryEndTransactions(
        LeaderEpoch epoch, Offset storeEnd, IReadOnlyList<AbortedTransaction> aborted, Instant now)
    {
        lock (_lock)
        {
            foreach (var (id, marker) in LostMarkers.Of(Log.Producers, storeEnd, aborted))
            {
                var batch = marker.Encode(id, now);
                if (!Leads(epoch) || Log.Append(batch, epoch, now, AppendOrigin.Coordinator).Error != ErrorCode.None)
                    return false;
            }
        }

        Unsettled?.Add(this);
        flushQueue.Enqueue(this);
        return true;
    }

    /// <summary>
    /// An open transaction may have lost its marker if it begins in the store or before an unclean election. The log
    /// alone shows that, so it also holds after a crash between two of the markers. Call under the lock.
    /// </summary>
    private void LookForLostMarkers(PartitionLog? log) => _mayLackMarkers = log?.Producers.FirstOpen is { } first
        && (Offset.Max(first, log.LogStartOffset) < log.LocalStartOffset || log.EpochAt(first) < Image.UncleanEpoch);
}
