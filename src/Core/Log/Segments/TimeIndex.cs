using System.Buffers.Binary;

namespace Millrace.Core.Log.Segments;

/// <summary>
/// A segment's sparse index from time to offset. An entry (t, o) says that no record up to offset o is later than t.
/// Concurrency as in <see cref="IndexEntries{T}"/>. Timestamps and offsets grow strictly.
/// </summary>
internal sealed class TimeIndex
{
    public const int EntrySize = 12;

    private readonly IndexEntries<Entry> _entries = new();

    public int Count => _entries.Count;

    /// <summary>The greatest timestamp and the last offset of its batch; (-1, 0) while empty.</summary>
    public Entry Last => Count is var count and > 0 ? _entries[count - 1] : new Entry(-1, 0);

    /// <summary>Appends unless the greatest timestamp is still the one that the last entry holds.</summary>
    public void MaybeAppend(long timestamp, int relativeOffset)
    {
        if (timestamp > Last.Timestamp)
            _entries.Append(new Entry(timestamp, relativeOffset));
    }

    /// <summary>
    /// The last entry that is not later than a timestamp: no record before its offset has that timestamp or a later
    /// one. False if there is none.
    /// </summary>
    public bool TryFind(long timestamp, out Entry entry) =>
        _entries.FindLast(new NotLater(timestamp), out entry) >= 0;

    /// <summary>Drops the entries at or above an offset. The caller must have exclusive access.</summary>
    public void TruncateTo(long relativeOffset) =>
        _entries.TruncateTo(_entries.FindLast(new Below(relativeOffset), out _) + 1);

    /// <summary>Encodes entries in the file format, from an index on, until the destination is full.</summary>
    public void Encode(int from, Span<byte> destination)
    {
        for (; !destination.IsEmpty; destination = destination[EntrySize..])
        {
            Entry entry = _entries[from++];
            BinaryPrimitives.WriteInt64BigEndian(destination, entry.Timestamp);
            BinaryPrimitives.WriteInt32BigEndian(destination[sizeof(long)..], entry.RelativeOffset);
        }
    }

    /// <summary>Decodes a time index file, which may end in zeros; false if it is corrupt.</summary>
    public static bool TryDecode(ReadOnlySpan<byte> file, out TimeIndex index)
    {
        index = new TimeIndex();
        Entry last = new(-1, -1);
        for (; file.Length >= EntrySize; file = file[EntrySize..])
        {
            if (!file.ContainsAnyExcept((byte)0))
                return true;
            var next = new Entry(
                BinaryPrimitives.ReadInt64BigEndian(file), BinaryPrimitives.ReadInt32BigEndian(file[8..]));
            if (next.Timestamp <= last.Timestamp || next.RelativeOffset <= last.RelativeOffset)
                return false;
            index.MaybeAppend(next.Timestamp, next.RelativeOffset);
            last = next;
        }

        return file.IsEmpty;
    }

    public readonly record struct Entry(long Timestamp, int RelativeOffset);

    private readonly struct NotLater(long timestamp) : IEntrySearch<Entry>
    {
        public bool Includes(in Entry entry) => entry.Timestamp <= timestamp;
    }

    private readonly struct Below(long relativeOffset) : IEntrySearch<Entry>
    {
        public bool Includes(in Entry entry) => entry.RelativeOffset < relativeOffset;
    }
}
