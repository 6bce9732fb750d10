using Millrace.Core.Log.Segments;
using Millrace.Core.Model;
using Millrace.Protocol.Records;

namespace Millrace.Core.Log;

/// <summary>What became of the batches that a follower got from its leader.</summary>
internal enum CopyOutcome
{
    /// <summary>The log has taken at least the first batch, or there was none.</summary>
    Appended,

    /// <summary>The first batch begins after a gap that the gaps checkpoint does not cover yet.</summary>
    Gap,

    /// <summary>The first batch begins below the log end.</summary>
    Overlap,

    /// <summary>The first batch is corrupt, or belongs to a later leader.</summary>
    Invalid,

    /// <summary>The disk is full or the log is offline.</summary>
    Unwritable,

    /// <summary>The replica no longer follows that leader.</summary>
    Fenced,
}

/// <content>What the log of a replicated partition needs: copying the leader's batches, and repair.</content>
internal sealed partial class PartitionLog
{
    private readonly Action<DamagedRange>? _onDamage;

    /// <summary>The offset below which records were known to be committed when the log was opened.</summary>
    public Offset HighWatermarkAtOpening { get; }

    /// <summary>
    /// Whether a batch whose leader epoch differs from the epoch file counts as damaged. Followers could not copy it,
    /// whereas on a sole replica its records are worth more than its epoch.
    /// </summary>
    public bool ChecksEpochs { get; set; }

    /// <summary>The first offset of records that were on stable storage and are lost; None if there are none.</summary>
    public Offset LostFrom { get; set; } = Offset.None;

    /// <summary>The offset that the log must reach again, after committed records were removed from it.</summary>
    public Offset RefillTo { get; set; }

    /// <summary>Whether the log may lack committed records that another replica has.</summary>
    public bool IsIncomplete => LostFrom != Offset.None || LogEndOffset < RefillTo;

    /// <summary>
    /// The leading batches that are intact and not of a later leader than the given one. A slice that a leader sends
    /// while it is being replaced can hold its successor's bytes. Call it without the partition's lock.
    /// </summary>
    public static ReadOnlySpan<byte> IntactPrefix(ReadOnlySpan<byte> records, LeaderEpoch epoch)
    {
        int length = 0;
        foreach (RecordBatch batch in RecordBatch.Enumerate(records))
        {
            if (!batch.IsCrcValid || batch.LastOffsetDelta < 0 || batch.PartitionLeaderEpoch > epoch.Value)
                break;
            length += batch.SizeInBytes;
        }

        return records[..length];
    }

    /// <summary>Appends the leader's batches unchanged, as far as they continue the log.</summary>
    /// <param name="records">The result of <see cref="IntactPrefix"/>; not empty.</param>
    public CopyOutcome AppendCopies(ReadOnlySpan<byte> records, Instant now)
    {
        if (IsOffline)
            return CopyOutcome.Unwritable;
        int length = ContinuingLength(records, LogEndOffset, long.MaxValue);
        if (length == 0)
            return RecordBatch.FromHeader(records).BaseOffset < _logEndOffset ? CopyOutcome.Overlap : CopyOutcome.Gap;
        try
        {
            Space?.Take(length, isProduced: false);
            using PooledBuffer? buffer = Settings.Encrypts ? new PooledBuffer(length) : null;
            WriteCopies(buffer is null ? records[..length] : Encrypt(records[..length], buffer, now), now);
            IsDiskFull = false;
            return CopyOutcome.Appended;
        }
        catch (MissingKeyException missing)
        {
            ReportKey(missing);
        }
        catch (DiskFullException)
        {
            IsDiskFull = true;
            Guarded(_segments[^1].Trim); // Recovery must not find whole batches after the end.
        }
        catch (IOException failure)
        {
            Fail(failure);
        }

        return CopyOutcome.Unwritable;
    }

    /// <summary>
    /// Overwrites a damaged range with another replica's copy of it, durably. Returns false, having changed nothing,
    /// unless the range is still damaged and the copy fills it exactly. Call it on the thread that truncates the log.
    /// </summary>
    /// <param name="copy">Intact batches.</param>
    /// <exception cref="IOException">The range stays damaged.</exception>
    public bool TryRepair(DamagedRange damage, ReadOnlySpan<byte> copy)
    {
        Segment[] segments = _segments;
        Segment segment = segments[IndexOf(segments, damage.From)];
        SegmentReader.TryRead(segment, damage.From, 0, LogEndOffset, false, out _, out DamagedRange? found);
        using var buffer = new PooledBuffer(0);
        if (_hasEncrypted && copy.Length < damage.EndPosition - damage.Position)
            copy = Encrypt(copy, buffer, segment.Created);
        if (found != damage || copy.Length != damage.EndPosition - damage.Position
            || ContinuingLength(copy, damage.From, damage.End.Value) != copy.Length)
            return false;
        byte[] present = new byte[copy.Length];
        segment.Read(damage.Position, present);
        if (_hasEncrypted ? IsIntactLike(present, copy) : copy.SequenceEqual(present))
            return false; // It is the epoch file that is wrong.
        segment.File.Write(damage.Position, copy);
        segment.File.Flush();
        lock (_reported)
            _reported.Remove((damage.File, damage.Position));
        return true;
    }

    /// <summary>Reads the log up to its first damaged range, which is thereby reported. Blocks.</summary>
    public void FindDamage()
    {
        Offset end = LogEndOffset;
        for (Offset at = LocalStartOffset; Read(at, 1 << 20, end, atLeastOneBatch: true) is { Length: > 0 } slice;)
            at = slice.EndOffset;
    }

    /// <summary>The length of the leading batches that follow an offset in order and end below another.</summary>
    private int ContinuingLength(ReadOnlySpan<byte> records, Offset from, long end)
    {
        int length = 0;
        long next = from.Value;
        foreach (RecordBatch batch in RecordBatch.Enumerate(records))
        {
            if (batch.BaseOffset < next || batch.BaseOffset > Math.Max(next, GapsBelow.Value)
                || batch.LastOffset >= end)
                break;
            (length, next) = (length + batch.SizeInBytes, batch.LastOffset + 1);
        }

        return length;
    }

    /// <summary>Writes all batches that fit into a segment with one call, and then registers them one by one.</summary>
    private void WriteCopies(ReadOnlySpan<byte> records, Instant now)
    {
        int at = 0;
        int writtenTo = 0;
        foreach (RecordBatch batch in RecordBatch.Enumerate(records))
        {
            if (TryRoll(batch, now) || at == writtenTo)
            {
                writtenTo = at + FittingLength(records[at..], Settings.SegmentBytes - _segments[^1].Size);
                _segments[^1].Write(records[at..writtenTo], Settings, PendingBytes);
            }

            Register(batch, new LeaderEpoch(batch.PartitionLeaderEpoch), now);
            at += batch.SizeInBytes;
        }
    }

    private static int FittingLength(ReadOnlySpan<byte> records, long room)
    {
        int length = 0;
        foreach (RecordBatch batch in RecordBatch.Enumerate(records))
        {
            if (length > 0 && length + batch.SizeInBytes > room)
                break;
            length += batch.SizeInBytes;
        }

        return length;
    }

    /// <summary>Connects a segment to this log.</summary>
    private Segment Adopt(Segment segment)
    {
        (segment.GapsBelow, segment.OnRepair, segment.IsEpochRight) = (GapsBelow, OnRepair, IsEpochRight);
        return segment;
    }

    private bool IsEpochRight(long offset, int epoch) =>
        !ChecksEpochs || (_epochs.At(new Offset(offset)) is var known && (known.Value == epoch || known.Value < 0));

    /// <summary>Reports what recovery found. A torn tail is no loss: it was never known to be durable.</summary>
    private void OnLoss(DamagedRange damage)
    {
        if (damage.Kind != DamageKind.Cut && damage.End > damage.From
            && (LostFrom == Offset.None || damage.From < LostFrom))
            LostFrom = damage.From;
        Report(damage);
    }
}
