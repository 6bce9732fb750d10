using Millrace.Core.Log.Segments;
using Millrace.Core.Model;
using Millrace.Protocol.Records;

namespace Millrace.Core.Log.Cleaner;

/// <summary>
/// How dirty a log is: below <paramref name="FirstDirty"/> it is clean, from there to
/// <paramref name="FirstUncleanable"/> it can be cleaned (KIP-58, KIP-354).
/// </summary>
/// <param name="Log">The log.</param>
/// <param name="FirstDirty">The cleaner checkpoint, or the log start offset if the checkpoint is out of range.</param>
/// <param name="FirstUncleanable">The base of a segment, or <paramref name="FirstDirty"/>.</param>
/// <param name="CleanBytes">The size of the segments that begin below the first dirty offset.</param>
/// <param name="CleanableBytes">The size of the segments between the two offsets.</param>
/// <param name="IsOverdue">A record has waited longer than max.compaction.lag.ms.</param>
internal sealed record LogToClean(
    PartitionLog Log,
    Offset FirstDirty,
    Offset FirstUncleanable,
    long CleanBytes,
    long CleanableBytes,
    bool IsOverdue)
{
    /// <summary>A log that <see cref="LogSettings.StaysSmall"/> keeps a smaller active segment open.</summary>
    private const int MinRolledBytes = 256 << 10;

    public double Ratio => CleanableBytes == 0 ? 0 : (double)CleanableBytes / (CleanBytes + CleanableBytes);

    public bool IsDue => CleanableBytes > 0 && (IsOverdue || Ratio > Log.Settings.MinCleanableDirtyRatio);

    /// <param name="log">A log whose topic is compacted.</param>
    /// <param name="checkpoint">The offset up to which the log was cleaned; None if it never was.</param>
    /// <param name="lastStableOffset">The limit for cleaning: only decided, visible records are cleaned.</param>
    /// <param name="now">The current time, for the compaction lags.</param>
    public static LogToClean Of(PartitionLog log, Offset checkpoint, Offset lastStableOffset, Instant now)
    {
        var segments = (Segment[])log.Segments;
        LogSettings settings = log.Settings;
        Offset firstDirty = checkpoint < log.LogStartOffset || checkpoint > log.LogEndOffset
            ? log.LogStartOffset
            : checkpoint;
        Offset end = Offset.Min(lastStableOffset, segments[^1].BaseOffset);
        if (end <= firstDirty)
            return new LogToClean(log, firstDirty, firstDirty, 0, 0, false);
        ReadOnlySpan<Segment> closed = segments.AsSpan(..^1);
        ReadOnlySpan<Segment> dirty = closed[Math.Min(Holding(closed, firstDirty), closed.Length)..];
        bool isOverdue = false;
        foreach (Segment segment in dirty)
        {
            if (settings.MinCompactionLagMs > 0
                && segment.MaxTimestamp > now.Milliseconds - settings.MinCompactionLagMs)
            {
                end = Offset.Min(end, segment.BaseOffset);
                break;
            }
        }

        end = Offset.Max(end, firstDirty);
        Offset firstUncleanable = Rounded(segments, end);
        long clean = 0;
        long cleanable = 0;
        foreach (Segment segment in closed)
        {
            if (segment.BaseOffset < firstDirty)
                clean += segment.Size;
            if (segment.NextOffset > firstDirty && segment.BaseOffset < firstUncleanable)
                cleanable += segment.Size;
        }

        if (cleanable > 0 && settings.MaxCompactionLagMs != long.MaxValue)
            isOverdue = OldestFirstTimestamp(dirty) < now.Milliseconds - settings.MaxCompactionLagMs;
        return new LogToClean(log, firstDirty, firstUncleanable, clean, cleanable, isOverdue);
    }

    /// <summary>
    /// Whether the active segment, which is never cleaned or deleted, is older than max.compaction.lag.ms, or has much
    /// of what a log that <see cref="LogSettings.StaysSmall"/> could drop.
    /// </summary>
    public static bool NeedsRoll(PartitionLog log, Instant now)
    {
        Segment active = log.Segments[^1];
        if (log.Settings.StaysSmall && active.Size >= MinRolledBytes
            && (log.Settings.Compact ? 2 * active.Size > log.SizeInBytes : active.Size >= log.SizeInBytes / 8))
            return true;
        long first = active.FirstTimestamp >= 0 ? active.FirstTimestamp : active.Created.Milliseconds;
        return log.Settings.Compact && active.Size > 0 && now.Milliseconds - first > log.Settings.MaxCompactionLagMs;
    }

    /// <summary>Rounds an offset down to the base offset of its segment.</summary>
    private static Offset Rounded(ReadOnlySpan<Segment> segments, Offset offset)
    {
        int at = Holding(segments, offset);
        return segments[Math.Min(at, segments.Length - 1)].BaseOffset;
    }

    /// <summary>The last segment that begins at or below an offset; the first where none does.</summary>
    private static int Holding(ReadOnlySpan<Segment> segments, Offset offset)
    {
        int at = segments.Length - 1;
        while (at > 0 && segments[at].BaseOffset > offset)
            at--;
        return Math.Max(at, 0);
    }

    private static long OldestFirstTimestamp(ReadOnlySpan<Segment> segments)
    {
        long oldest = long.MaxValue;
        Span<byte> window = stackalloc byte[RecordBatch.HeaderSize];
        foreach (Segment segment in segments)
        {
            var scanner = new BatchScanner(segment.File, 0, segment.Size, window);
            if (scanner.MoveNext() && scanner.Header.MaxTimestamp > 0)
                oldest = Math.Min(oldest, scanner.Header.MaxTimestamp);
        }

        return oldest;
    }
}
