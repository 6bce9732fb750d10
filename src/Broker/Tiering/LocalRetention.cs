using Millrace.Broker.Partitions;
using Millrace.Core.Log;
using Millrace.Core.Model;
using Millrace.Core.Tiering;

namespace Millrace.Broker.Tiering;

/// <summary>
/// Deletes a replica's local segments that are beyond the local retention, or whose remote copy is compacted. Each
/// replica first checks for itself that the store's manifest covers them, that it describes the same history as the
/// local log, and that the objects are there.
/// While disk space is low, all uploaded segments are due.
/// </summary>
internal sealed class LocalRetention(TieringSetup setup, Partition replica, RemoteLog remote)
{
    private Instant _asksAgainAt; // a follower learns of a compaction only by reading the manifest

    public async Task ApplyAsync()
    {
        var log = replica.Log;
        if (!log.Settings.IsTiered || !MayBeDue(log))
            return;
        using var slot = await setup.Lookups.TakeAsync();
        var truncations = log.Truncations;
        if (await remote.LoadAsync() is not { } manifest || manifest.EndOffset < manifest.FirstCopyEnd
            || manifest.EndOffset > replica.HighWatermark || !manifest.IsContinuedBy(log))
            return;
        var end = DueEnd(log, manifest.EndOffset, manifest.CleanedTo);
        if (end <= log.LocalStartOffset)
            return;

        var checkedTo = Offset.Zero;
        try
        {
            await foreach (var segment in remote.SegmentsAsync(manifest, log.LocalStartOffset))
            {
                if (segment.BaseOffset >= end)
                    break;
                await CheckAsync(segment);
                checkedTo = Offset.Min(segment.EndOffset, end);
            }
        }
        finally
        {
            // A store that fails now and then must not keep a long log from ever being deleted.
            await setup.RunOnAsync(replica.Directory!.Maintenance, () =>
            {
                if (log.Truncations == truncations && checkedTo > log.LocalStartOffset)
                    log.Offload(checkedTo, replica.Gate, setup.Loop.Now);
                replica.Unsettled?.Add(replica);
            });
        }
    }

    /// <summary>The store has verified each upload, so only a segment that has failed a read is downloaded.</summary>
    private async Task CheckAsync(RemoteSegment segment)
    {
        await remote.CheckPresenceAsync(segment);
        if (segment.IsLost || !setup.Problems.HasDamage(replica, segment.BaseOffset, segment.EndOffset))
            return;
        foreach (var chunk in (await remote.IndexAsync(segment)).Chunks)
            (await remote.ReadAsync(segment, chunk)).Dispose();
        setup.Problems.OnIntact(replica, segment.BaseOffset, segment.EndOffset);
    }

    /// <summary>Decides without the store, so that an idle partition costs few requests or none.</summary>
    private bool MayBeDue(PartitionLog log)
    {
        if (replica.IsLeader && remote.Newest is { } known)
            return DueEnd(log, known.EndOffset, known.CleanedTo) > log.LocalStartOffset;
        if (DueEnd(log, replica.HighWatermark, Offset.Zero) > log.LocalStartOffset)
            return true;
        if (!log.Settings.Compact || log.Segments.Count == 1 || setup.Loop.Steady < _asksAgainAt)
            return false;
        _asksAgainAt = setup.Loop.Steady + setup.UploadIntervalMs;
        return true;
    }

    private Offset DueEnd(PartitionLog log, Offset uploaded, Offset cleaned) =>
        replica.Directory!.Space.IsLow && !log.Settings.IsCopyDisabled
            ? (uploaded == log.LogEndOffset ? uploaded : log.SegmentBaseOf(uploaded))
            : Offset.Max(Retention.LocalStart(log, setup.Loop.Now, uploaded), log.SegmentBaseOf(cleaned));
}
