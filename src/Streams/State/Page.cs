using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Millrace.Streams.State;

/// <summary>
/// A run of sorted entries in one array. Entries grow from the front, each as two lengths, a key and a value. Their
/// offsets grow from the back, in key order. A page is larger than <see cref="Size"/> only to hold a large entry.
/// </summary>
/// <param name="low">No key of this page or of a later one is lower.</param>
internal sealed class Page(int table, long id, byte[] low)
{
    public const int Size = 8192;

    private const int Slot = sizeof(int);

    private int _end;

    public int Table => table;

    public long Id => id;

    public byte[] Low => low;

    /// <summary>Null while the page is only on disk.</summary>
    public byte[]? Data { get; private set; }

    public int Count { get; private set; }

    /// <summary>The bytes of the live entries and their offsets. It is known also while the page is on disk.</summary>
    public int Used { get; set; }

    public bool IsDirty { get; set; }

    public bool IsStored { get; set; }

    /// <summary>Set by each use, and cleared when eviction passes over the page.</summary>
    public bool IsRecent { get; set; }

    public LinkedListNode<Page>? Node { get; set; }

    public static int SizeOf(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        LengthBytes(key.Length) + LengthBytes(value.Length) + key.Length + value.Length + Slot;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ReadOnlySpan<byte> Key(int index)
    {
        var (at, key, _) = Entry(OffsetOf(index));
        return Data.AsSpan(at, key);
    }

    public Span<byte> Value(int index)
    {
        var (at, key, value) = Entry(OffsetOf(index));
        return Data.AsSpan(at + key, value);
    }

    /// <summary>Returns the index of a key, or the complement of the index at which it belongs.</summary>
    public int Find(ReadOnlySpan<byte> key)
    {
        var low = 0;
        var high = Count - 1;
        while (low <= high)
        {
            var middle = (low + high) >> 1;
            var order = Key(middle).SequenceCompareTo(key);
            if (order == 0)
                return middle;
            (low, high) = order < 0 ? (middle + 1, high) : (low, middle - 1);
        }
        return ~low;
    }

    public void Insert(int index, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        var size = SizeOf(key, value);
        if (Data!.Length - _end - (Count * Slot) < size)
            Load(Pack(), size);
        Data.AsSpan(Data.Length - (Count * Slot), (Count - index) * Slot)
            .CopyTo(Data.AsSpan(Data.Length - ((Count + 1) * Slot)));
        OffsetOf(index) = _end;
        WriteLength(key.Length);
        WriteLength(value.Length);
        key.CopyTo(Data.AsSpan(_end));
        value.CopyTo(Data.AsSpan(_end + key.Length));
        _end += key.Length + value.Length;
        Count++;
        Used += size;
    }

    public void Remove(int index)
    {
        Used -= SizeOf(Key(index), Value(index));
        Data.AsSpan(Data!.Length - (Count * Slot), (Count - index - 1) * Slot)
            .CopyTo(Data.AsSpan(Data.Length - ((Count - 1) * Slot)));
        _end = --Count == 0 ? 0 : _end;
    }

    /// <summary>Appends the entries from an index on to another page, and removes them here.</summary>
    public void Move(int from, Page to)
    {
        for (var i = from; i < Count; i++)
            to.Insert(to.Count, Key(i), Value(i));
        while (Count > from)
            Remove(Count - 1);
    }

    /// <summary>Returns the entries in order. The bytes are valid until the thread's next call.</summary>
    public ReadOnlySpan<byte> Pack()
    {
        var packed = Used <= Size ? Scratch : new byte[Used];
        var length = 0;
        for (var i = 0; i < Count; i++)
        {
            var (at, key, value) = Entry(OffsetOf(i));
            var entry = Data.AsSpan(OffsetOf(i)..(at + key + value));
            entry.CopyTo(packed.AsSpan(length));
            length += entry.Length;
        }
        return packed.AsSpan(0, length);
    }

    /// <summary>Replaces the content by packed entries, whose size is <see cref="Used"/>.</summary>
    /// <param name="array">An array of another page that is no longer used, for a page that has none.</param>
    public void Load(ReadOnlySpan<byte> packed, int spare = 0, byte[]? array = null)
    {
        var size = Math.Max(Size, (Used + spare + Slot - 1) / Slot * Slot);
        Data ??= array;
        Data = Data?.Length == size ? Data : new byte[size];
        packed.CopyTo(Data);
        for ((_end, Count) = (0, 0); _end < packed.Length; Count++)
        {
            OffsetOf(Count) = _end;
            var (at, key, value) = Entry(_end);
            _end = at + key + value;
        }
    }

    public void Unload() => Data = null;

    [field: ThreadStatic]
    private static byte[] Scratch => field ??= new byte[Size];

    private static int LengthBytes(int length) => length < byte.MaxValue ? 1 : 1 + sizeof(int);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private ref int OffsetOf(int index) => ref Unsafe.As<byte, int>(ref Data![Data.Length - ((index + 1) * Slot)]);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private (int At, int Key, int Value) Entry(int at)
    {
        var key = ReadLength(ref at);
        var value = ReadLength(ref at);
        return (at, key, value);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private int ReadLength(ref int at)
    {
        int length = Data![at++];
        if (length < byte.MaxValue)
            return length;
        at += sizeof(int);
        return MemoryMarshal.Read<int>(Data.AsSpan(at - sizeof(int)));
    }

    private void WriteLength(int length)
    {
        Data![_end] = (byte)Math.Min(length, byte.MaxValue);
        if (length >= byte.MaxValue)
            MemoryMarshal.Write(Data.AsSpan(_end + 1), length);
        _end += LengthBytes(length);
    }
}
