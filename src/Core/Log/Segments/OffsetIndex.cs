using System.Buffers.Binary;

namespace Millrace.Core.Log.Segments;

/// <summary>
/// A segment's sparse index from offset to file position: for one batch every few kilobytes its last offset and where
/// it starts. Offsets and positions grow strictly. Concurrency as in <see cref="IndexEntries{T}"/>.
/// </summary>
internal sealed class OffsetIndex
{
    public const int EntrySize = 8;

    private readonly IndexEntries<Entry> _entries = new();

    public int Count => _entries.Count;

    public void Append(int relativeOffset, int position) => _entries.Append(new Entry(relativeOffset, position));

    /// <summary>The last entry not above an offset; false if there is none.</summary>
    public bool TryFind(long relativeOffset, out Entry entry) =>
        _entries.FindLast(new NotAbove(relativeOffset, int.MaxValue), out entry) >= 0;

    /// <summary>
    /// The last indexed batch that starts at or before a position and ends below an offset; 0 if none.
    /// </summary>
    public int PositionBefore(long position, long relativeOffset) =>
        _entries.FindLast(new NotAbove(relativeOffset - 1, position), out Entry entry) < 0 ? 0 : entry.Position;

    /// <summary>
    /// Drops the entries of batches that end at or above an offset. The caller must have exclusive access.
    /// </summary>
    public void TruncateTo(long relativeOffset) =>
        _entries.TruncateTo(_entries.FindLast(new NotAbove(relativeOffset - 1, int.MaxValue), out _) + 1);

    /// <summary>Encodes entries in the file format, from an index on, until the destination is full.</summary>
    public void Encode(int from, Span<byte> destination)
    {
        for (; !destination.IsEmpty; destination = destination[EntrySize..])
        {
            Entry entry = _entries[from++];
            BinaryPrimitives.WriteInt32BigEndian(destination, entry.RelativeOffset);
            BinaryPrimitives.WriteInt32BigEndian(destination[sizeof(int)..], entry.Position);
        }
    }

    /// <summary>Decodes an index file, which may end in zeros; false if it is not valid for this segment.</summary>
    public static bool TryDecode(ReadOnlySpan<byte> file, long segmentSize, out OffsetIndex index)
    {
        index = new OffsetIndex();
        long offset = -1;
        long position = -1;
        for (; file.Length >= EntrySize; file = file[EntrySize..])
        {
            int nextOffset = BinaryPrimitives.ReadInt32BigEndian(file);
            int nextPosition = BinaryPrimitives.ReadInt32BigEndian(file[sizeof(int)..]);
            if (nextOffset == 0 && nextPosition == 0)
                return !file.ContainsAnyExcept((byte)0);
            if (nextOffset <= offset || nextPosition <= position || nextPosition >= segmentSize)
                return false;
            index.Append(nextOffset, nextPosition);
            offset = nextOffset;
            position = nextPosition;
        }

        return file.IsEmpty;
    }

    /// <summary>A batch's last offset, relative to the segment's base offset, and its file position.</summary>
    public readonly record struct Entry(int RelativeOffset, int Position);

    private readonly struct NotAbove(long relativeOffset, long position) : IEntrySearch<Entry>
    {
        public bool Includes(in Entry entry) => entry.RelativeOffset <= relativeOffset && entry.Position <= position;
    }
}
