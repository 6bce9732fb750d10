using System.Buffers.Binary;
using Millrace.Core.Model;
using Millrace.Protocol.Records;

namespace Millrace.Core.Log.Segments;

/// <summary>
/// Finds where a segment resumes after corruption: the first position with a complete batch that has a valid checksum
/// and a plausible offset.
/// </summary>
internal static class Resync
{
    private const int MagicAt = 16;
    private const int LengthAt = 8;
    private const int LastOffsetDeltaAt = 23;
    private const int ChunkSize = 16 * 1024;

    /// <summary>The damaged range from a position up to the next valid batch or the end of the segment.</summary>
    /// <param name="segment">The segment.</param>
    /// <param name="position">The position where the damage was found.</param>
    /// <param name="expected">The first offset that is not readable; -1 if that is not known.</param>
    public static DamagedRange DamageAt(Segment segment, long position, long expected)
    {
        var from = new Offset(Math.Max(expected, segment.BaseOffset.Value));
        return DamageAt(segment, position, segment.Size, from, segment.NextOffset, segment.NextOffset);
    }

    /// <summary>
    /// The damaged range within explicit bounds. Valid batches end below <paramref name="limit"/>; if none follows, the
    /// damage extends to <paramref name="end"/>.
    /// </summary>
    public static DamagedRange DamageAt(
        Segment segment, long position, long endPosition, Offset from, Offset limit, Offset end)
    {
        (long at, long offset) = Find(segment.File, position + 1, endPosition, from.Value, limit.Value);
        return at < 0
            ? new DamagedRange(DamageKind.Damaged, from, end, segment.Path + ".log", position, endPosition)
            : new DamagedRange(DamageKind.Damaged, from, new Offset(offset), segment.Path + ".log", position, at);
    }

    /// <summary>
    /// The offset after the last valid batch found from a position on; <paramref name="from"/> if none is found.
    /// </summary>
    public static Offset LastOffset(IDiskFile file, long position, long endPosition, Offset from)
    {
        long next = from.Value;
        Span<byte> window = stackalloc byte[BatchScanner.WindowSize];
        while (true)
        {
            (long at, _) = Find(file, position, endPosition, next, long.MaxValue);
            if (at < 0)
                return new Offset(next);
            var scanner = new BatchScanner(file, at, endPosition, window);
            while (scanner.MoveNext() && scanner.Header.BaseOffset >= next && scanner.Header.LastOffsetDelta >= 0
                && BatchChecksum.IsValid(file, scanner.Position, scanner.Header))
            {
                next = scanner.Header.LastOffset + 1;
                position = scanner.Next;
            }
        }
    }

    private static (long Position, long BaseOffset) Find(
        IDiskFile file, long position, long endPosition, long minOffset, long end)
    {
        Span<byte> chunk = stackalloc byte[ChunkSize];
        while (endPosition - position >= RecordBatch.HeaderSize)
        {
            int read = file.Read(position, chunk[..(int)Math.Min(chunk.Length, endPosition - position)]);
            int candidates = read - RecordBatch.HeaderSize + 1;
            if (candidates <= 0)
                break;
            for (int i = 0; i < candidates; i++)
            {
                ReadOnlySpan<byte> header = chunk.Slice(i, RecordBatch.HeaderSize);
                if (header[MagicAt] == 2 && IsPossible(header, endPosition - position - i, minOffset, end)
                    && BatchChecksum.IsValid(file, position + i, RecordBatch.FromHeader(header)))
                    return (position + i, BinaryPrimitives.ReadInt64BigEndian(header));
            }

            position += candidates;
        }

        return (-1, -1);
    }

    private static bool IsPossible(ReadOnlySpan<byte> header, long bytesLeft, long minOffset, long end)
    {
        int length = BinaryPrimitives.ReadInt32BigEndian(header[LengthAt..]);
        long baseOffset = BinaryPrimitives.ReadInt64BigEndian(header);
        int delta = BinaryPrimitives.ReadInt32BigEndian(header[LastOffsetDeltaAt..]);
        return length >= RecordBatch.HeaderSize - RecordBatch.Overhead
            && length <= bytesLeft - RecordBatch.Overhead
            && baseOffset >= minOffset && delta >= 0 && baseOffset < end - delta;
    }
}
