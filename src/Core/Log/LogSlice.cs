using Millrace.Core.Log.Segments;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Wire;

namespace Millrace.Core.Log;

/// <summary>Whole batches of one segment file, not copied yet.</summary>
internal readonly record struct LogSlice
{
    /// <summary>OffsetOutOfRange, OffsetMovedToTieredStorage, CorruptMessage, KafkaStorageError or None.</summary>
    public ErrorCode Error { get; private init; }

    /// <summary>The segment that holds the batches; null if the slice is empty.</summary>
    public IRecordSource? Source { get; private init; }

    public long Position { get; private init; }

    public int Length { get; private init; }

    /// <summary>The exclusive upper bound of the slice's offsets.</summary>
    public Offset EndOffset { get; private init; }

    /// <summary>A size limit, a segment's end or corruption ends the slice, not the end of the visible log.</summary>
    public bool IsCutShort { get; init; }

    /// <summary>The aborted transactions of a slice from remote storage; null for a local one.</summary>
    public IReadOnlyList<AbortedTransaction>? Aborted { get; init; }

    public static LogSlice Empty => default;

    private LogSlice InFile => Source is DecryptedSlice decrypted ? decrypted.Stored : this;

    public static LogSlice Failed(ErrorCode error) => new() { Error = error };

    public static LogSlice Of(IRecordSource source, long position, int length, Offset endOffset) =>
        new() { Source = source, Position = position, Length = length, EndOffset = endOffset };

    public void CopyTo(Span<byte> destination) => Source?.Read(Position, destination[..Length]);

    /// <summary>Loads the slice into the page cache, so that copying it does not wait for the disk.</summary>
    public void Prefetch() => InFile.Prefetch(InFile.Position, InFile.Length);

    /// <summary>Prefetches as many bytes after the slice as the slice holds, up to 2 MiB.</summary>
    public void PrefetchNext() => InFile.Prefetch(InFile.Position + InFile.Length, Math.Min(Length, 2 << 20));

    private void Prefetch(long position, int length)
    {
        try
        {
            (Source as Segment)?.File.Prefetch(position, length);
        }
        catch (IOException)
        {
            // The subsequent copy reports the same error.
        }
    }
}

/// <summary>The result of a lookup by timestamp: the record's offset and timestamp, and its batch's epoch.</summary>
internal readonly record struct TimestampOffset(Offset Offset, long Timestamp, LeaderEpoch Epoch)
{
    public static readonly TimestampOffset None = new(Offset.None, -1, LeaderEpoch.None);

    /// <summary>The lookup failed because the log could not be read.</summary>
    public static readonly TimestampOffset Unreadable = new(Offset.None, -2, LeaderEpoch.None);
}

/// <summary>
/// The result of OffsetForLeaderEpoch: the greatest known epoch not above the requested one, and its end offset.
/// </summary>
internal readonly record struct EpochEndOffset(LeaderEpoch Epoch, Offset EndOffset)
{
    public static readonly EpochEndOffset None = new(LeaderEpoch.None, Offset.None);
}
