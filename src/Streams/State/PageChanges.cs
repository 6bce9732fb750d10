using System.Buffers;
using System.Runtime.InteropServices;

namespace Millrace.Streams.State;

/// <summary>The changes of a page since it was written, oldest first. Each is a header, a key and a value.</summary>
internal sealed class PageChanges(Page page)
{
    /// <summary>Beyond this, applying the changes at each read costs more than writing the page.</summary>
    private const int MaxBytes = Page.Size / 4;

    private const int MinBytes = 128;
    private const int HeaderBytes = 2 * sizeof(short);
    private const short Deleted = -1;

    /// <summary>This object, its node and the header of its array.</summary>
    private const int Overhead = 120;

    private byte[] _bytes = [];
    private int _length;

    public LinkedListNode<Page> Node { get; } = new(page);

    /// <summary>The <see cref="Page.Used"/> of the page as it was written.</summary>
    public int UsedBefore { get; } = page.Used;

    public int MemoryBytes => Overhead + _bytes.Length;

    public static bool Fits(PageChanges? changes, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        (long)(changes?._length ?? 0) + HeaderBytes + key.Length + value.Length <= MaxBytes;

    public void Append(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool isDeleted)
    {
        var end = _length + HeaderBytes + key.Length + value.Length;
        if (end > _bytes.Length)
        {
            var larger = ArrayPool<byte>.Shared.Rent(Math.Max(end, MinBytes));
            _bytes.AsSpan(0, _length).CopyTo(larger);
            Release();
            _bytes = larger;
        }
        var entry = _bytes.AsSpan(_length);
        MemoryMarshal.Write(entry, new Header((short)key.Length, isDeleted ? Deleted : (short)value.Length));
        key.CopyTo(entry[HeaderBytes..]);
        value.CopyTo(entry[(HeaderBytes + key.Length)..]);
        _length = end;
    }

    /// <summary>Returns whether the last change of a key stored it; null if it has none.</summary>
    public bool? Find(scoped ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
    {
        bool? exists = null;
        value = default;
        for (var at = 0; at < _length;)
        {
            var change = Read(ref at);
            if (!change.Key.SequenceEqual(key))
                continue;
            exists = !change.IsDeleted;
            value = change.Value;
        }
        return exists;
    }

    /// <summary>Repeats the changes on the page, which has just been read.</summary>
    public void Apply()
    {
        for (var at = 0; at < _length;)
        {
            var change = Read(ref at);
            var index = page.Find(change.Key);
            if (change.IsDeleted)
                page.Remove(index);
            else
                page.Set(index, change.Key, change.Value);
        }
    }

    public void Release()
    {
        if (_bytes.Length > 0)
            ArrayPool<byte>.Shared.Return(_bytes);
        _bytes = [];
    }

    private Change Read(scoped ref int at)
    {
        var header = MemoryMarshal.Read<Header>(_bytes.AsSpan(at));
        var key = _bytes.AsSpan(at + HeaderBytes, header.KeyLength);
        var value = _bytes.AsSpan(at + HeaderBytes + key.Length, Math.Max(0, (int)header.ValueLength));
        at += HeaderBytes + key.Length + value.Length;
        return new Change { Key = key, Value = value, IsDeleted = header.ValueLength == Deleted };
    }

    private readonly record struct Header(short KeyLength, short ValueLength);

    private readonly ref struct Change
    {
        public ReadOnlySpan<byte> Key { get; init; }

        public ReadOnlySpan<byte> Value { get; init; }

        public bool IsDeleted { get; init; }
    }
}
