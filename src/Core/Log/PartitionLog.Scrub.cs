using Millrace.Core.Log.Segments;
using Millrace.Core.Model;

namespace Millrace.Core.Log;

/// <summary>What one step of a scrub has found.</summary>
/// <param name="End">The offset at which the next step begins.</param>
/// <param name="BytesRead">What the step has cost.</param>
internal readonly record struct ScrubStep(Offset End, long BytesRead)
{
    /// <summary>See <see cref="SegmentScrub.Digest"/>. Null if replicas may differ in the range legitimately.</summary>
    public long? Digest { get; init; }

    /// <summary>The range that the step has skipped, and reported to the log's owner.</summary>
    public DamagedRange? Damage { get; init; }

    /// <summary>Whether intact batches in the page cache have replaced other bytes on the device.</summary>
    public bool IsRewritten { get; init; }
}

/// <content>Verifies the stored batches again, whatever earlier reads have found. Blocks.</content>
internal sealed partial class PartitionLog
{
    private const int RecheckedBytes = 64 << 10;

    /// <summary>Verifies the next batches of one segment. Call it without the partition's lock.</summary>
    /// <param name="from">An offset of the log below <paramref name="end"/>.</param>
    /// <param name="end">At most the high watermark.</param>
    /// <param name="gate">The partition's lock.</param>
    /// <returns>A step that ends at <paramref name="from"/> if the log has changed meanwhile.</returns>
    public ScrubStep Scrub(Offset from, Offset end, int maxBytes, Lock gate)
    {
        int truncations = Truncations;
        Segment[] segments = _segments;
        int index = IndexOf(segments, from);
        var scrub = new SegmentScrub(segments[index], from, end);
        bool isSuspect = !TryRun(scrub, maxBytes) || scrub.IsSuspect;
        if (!IsUnchanged(segments[index], truncations) || from < segments[0].BaseOffset)
            return new ScrubStep(from, scrub.BytesRead);
        Offset verified = scrub.Verified;
        if (scrub.IsAtEnd && index < segments.Length - 1 && segments[index + 1].BaseOffset <= GapsBelow)
            verified = Offset.Min(segments[index + 1].BaseOffset, end);
        if (verified > from)
            return new ScrubStep(verified, scrub.BytesRead) { Digest = from >= GapsBelow ? scrub.Digest : null };

        // The ordinary read decides, because it also checks the index and finds where the damage ends.
        lock (gate)
            segments[index].Distrust();
        if (DamageAt(from, out LogSlice slice) is { } damage)
            return new ScrubStep(damage.End, scrub.BytesRead) { Damage = damage };
        return new ScrubStep(Offset.Max(slice.EndOffset, from), scrub.BytesRead + slice.Length)
        {
            IsRewritten = isSuspect && TryRewrite(slice, truncations),
        };
    }

    /// <summary>The damaged range that contains an offset, which is thereby reported; null if there is none.</summary>
    /// <param name="slice">The intact batches from there on; empty at damage, or if the log has changed.</param>
    public DamagedRange? DamageAt(Offset offset, out LogSlice slice)
    {
        slice = LogSlice.Empty;
        int truncations = Truncations;
        Segment[] segments = _segments;
        int index = IndexOf(segments, offset);
        Segment segment = segments[index];
        DamagedRange? damage;
        try
        {
            if (!SegmentReader.TryRead(segment, offset, RecheckedBytes, LogEndOffset, true, out slice, out damage)
                && index < segments.Length - 1 && segments[index + 1].BaseOffset > GapsBelow)
                damage = MissingBetween(segment, segments[index + 1]);
        }
        catch (IOException failure)
        {
            damage = failure is DiskFullException or FileClosedException ? null
                : new DamagedRange(
                    DamageKind.Damaged, offset, segment.NextOffset, segment.Path + ".log", Position: 0, segment.Size);
        }

        if (damage is null || !IsUnchanged(segment, truncations))
            return null;
        Report(damage);
        return damage;
    }

    /// <summary>Makes reads near an offset verify checksums again. Call it under the partition's lock.</summary>
    public void Distrust(Offset offset)
    {
        Segment[] segments = _segments;
        segments[IndexOf(segments, offset)].Distrust();
    }

    private static bool TryRun(SegmentScrub scrub, int maxBytes)
    {
        try
        {
            scrub.Run(maxBytes);
            return true;
        }
        catch (IOException)
        {
            return false;
        }
    }

    private bool IsUnchanged(Segment segment, int truncations) =>
        !IsOffline && truncations == Truncations && Array.IndexOf(_segments, segment) >= 0;

    /// <summary>Writes verified batches from the page cache again, if the device returns other bytes.</summary>
    private bool TryRewrite(LogSlice verified, int truncations)
    {
        if (verified.Source is not Segment segment)
            return false;
        using Lock.Scope maintaining = _maintaining.EnterScope();
        byte[] cached = new byte[verified.Length];
        try
        {
            if (!IsUnchanged(segment, truncations))
                return false;
            verified.CopyTo(cached);
            if (IntactPrefix(cached, new LeaderEpoch(int.MaxValue)).Length < cached.Length
                || IsOnDevice(segment.File, verified.Position, cached))
                return false;
            segment.File.Write(verified.Position, cached);
        }
        catch (IOException)
        {
            return false;
        }

        lock (_flushing)
            return Guarded(segment.File.Flush);
    }

    private static bool IsOnDevice(IDiskFile file, long position, byte[] expected)
    {
        byte[] stored = new byte[expected.Length];
        try
        {
            return file.ReadUncached(position, stored) == stored.Length && stored.AsSpan().SequenceEqual(expected);
        }
        catch (IOException failure) when (failure is not DiskFullException)
        {
            return false;
        }
    }
}
