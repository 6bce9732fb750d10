using Millrace.Core.Log.Segments;
using Millrace.Core.Model;

namespace Millrace.Core.Log;

/// <summary>
/// Deletes the oldest segments of a log by age and by size (retention.ms, retention.bytes): whole segments only, and
/// never above the high watermark. Called periodically under the partition's lock.
/// </summary>
internal static class Retention
{
    /// <summary>Applies retention and returns by how many offsets the log start advanced.</summary>
    public static long Apply(PartitionLog log, Instant now, Offset highWatermark)
    {
        Offset before = log.LogStartOffset;
        Segment[] segments = [.. log.Segments];
        int due = Due(log, segments, now, highWatermark);
        if (due == 0)
            return 0;
        if (due == segments.Length)
            log.Roll(now);
        log.AdvanceLogStartOffset(segments[due - 1].NextOffset);
        return log.LogStartOffset - before;
    }

    /// <summary>The segments and offsets that <see cref="Apply"/> would delete now.</summary>
    public static Expired Due(PartitionLog log, Instant now, Offset highWatermark)
    {
        Segment[] segments = [.. log.Segments];
        int due = Due(log, segments, now, highWatermark);
        return due == 0 ? default : new Expired(due, segments[due - 1].NextOffset - log.LogStartOffset);
    }

    /// <summary>Where local retention would make a tiered log's files start, at most at a limit.</summary>
    public static Offset LocalStart(PartitionLog log, Instant now, Offset limit)
    {
        // Compaction may have left empty segments, which never expire.
        Segment[] segments = [.. log.Segments.Where(segment => segment.Size > 0)];
        int due = Due(segments, log.Settings.LocalRetentionMs, log.Settings.LocalRetentionBytes, now, limit);
        return due == 0 ? Offset.Zero : Offset.Min(segments[due - 1].NextOffset, limit);
    }

    private static int Due(PartitionLog log, Segment[] segments, Instant now, Offset highWatermark)
    {
        LogSettings settings = log.Settings;

        // The leader applies a tiered log's retention, beginning with the segments in the store.
        bool isLocal = !settings.IsTiered || (settings.IsCopyDisabled && log.LocalStartOffset == log.LogStartOffset);
        return settings.Delete && isLocal
            ? Due(segments, settings.RetentionMs, settings.RetentionBytes, now, highWatermark)
            : 0;
    }

    private static int Due(Segment[] segments, long retentionMs, long maxBytes, Instant now, Offset highWatermark)
    {
        long excess = maxBytes < 0 ? 0 : segments.Sum(segment => segment.Size) - maxBytes;
        Segment[] old = [.. segments.TakeWhile(segment =>
            segment.NextOffset <= highWatermark && IsExpired(segment, retentionMs, now))];
        excess -= old.Sum(segment => segment.Size);
        return old.Length + segments.Skip(old.Length).TakeWhile(segment =>
            segment.NextOffset <= highWatermark && segment.Size > 0 && (excess -= segment.Size) >= 0).Count();
    }

    private static bool IsExpired(Segment segment, long retentionMs, Instant now)
    {
        if (retentionMs < 0 || segment.Size == 0)
            return false;
        long newest = segment.MaxTimestamp >= 0 ? segment.MaxTimestamp : segment.Created.Milliseconds;
        return now.Milliseconds - newest > retentionMs;
    }
}

/// <summary>The number of segments and offsets that retention deletes from a log or a topic.</summary>
internal readonly record struct Expired(int Segments, long Offsets)
{
    public static Expired operator +(Expired one, Expired other) =>
        new(one.Segments + other.Segments, one.Offsets + other.Offsets);

    public override string ToString() =>
        (Segments == 1 ? "1 segment with " : $"{Segments} segments with ")
        + (Offsets == 1 ? "1 offset" : $"{Offsets} offsets");
}
