using Millrace.Schemas.Serdes;

namespace Millrace.Schemas.Journal;

/// <summary>The first byte of an entry. The entry's length follows it. The numbers are stored.</summary>
internal enum EntryKind
{
    /// <summary>Announces bytes that are too long for an entry: the kind of that entry, and their length.</summary>
    Blob = 0,

    /// <summary>The next bytes of the last blob.</summary>
    Piece = 1,

    /// <summary>Gives the next number to a topic and its table.</summary>
    Channel = 2,

    /// <summary>A record as its topic has it.</summary>
    Change = 3,

    /// <summary>A change that depends on no earlier one, so that it can be read without the rows.</summary>
    Migration = 4,

    Note = 5,

    /// <summary>Forgets all channels and shapes, and has the state. A commit follows it.</summary>
    Checkpoint = 6,

    Commit = 7,

    /// <summary>Gives the next number to a <see cref="RowDefinition"/>. This and the later kinds need version 2.
    /// </summary>
    Table = 8,
    Row = 9,

    /// <summary>What the record of a transaction's beginning says.</summary>
    Begin = 10,
    End = 11,
}

/// <summary>Collects entries in the bodies of frames. No entry spans two frames. Owned by one task.</summary>
/// <param name="cut">Receives each body, which is valid only during the call.</param>
internal sealed class EntryOutput(Action<FrameKind, ReadOnlySpan<byte>> cut)
{
    /// <summary>Keeps nearly every frame out of the large object heap, and each one far below 1 MB.</summary>
    public const int MaxInlineBytes = 32 << 10;

    private readonly WireOutput _body = new();
    private readonly WireOutput _announcement = new();
    private EntryKind _kind;

    /// <summary>The entry that has been begun.</summary>
    public WireOutput Entry { get; } = new();

    /// <summary>The size of what a checkpoint would make the encoder repeat.</summary>
    public long DefinedBytes { get; set; }

    public void Begin(EntryKind kind)
    {
        _kind = kind;
        Entry.Length = 0;
    }

    public void Count(int count) => Entry.Varint((ulong)count);

    public void Definition(ReadOnlySpan<byte> bytes)
    {
        DefinedBytes += bytes.Length;
        Bytes(bytes);
    }

    /// <summary>Writes bytes of any length. Long ones precede their entry as a blob.</summary>
    public void Bytes(ReadOnlySpan<byte> bytes)
    {
        Count(bytes.Length);
        if (bytes.Length <= MaxInlineBytes)
        {
            Entry.Raw(bytes);
            return;
        }

        _announcement.Length = 0;
        _announcement.Varint((ulong)_kind);
        _announcement.Varint((ulong)bytes.Length);
        Add(EntryKind.Blob, _announcement.Written);
        while (Math.Min(bytes.Length, MaxInlineBytes) is > 0 and var length)
        {
            Add(EntryKind.Piece, bytes[..length]);
            bytes = bytes[length..];
        }
    }

    public void End() => Add(_kind, Entry.Written);

    /// <summary>Ends the frame, unless it is empty.</summary>
    public void Cut(FrameKind kind)
    {
        if (_body.Length > 0)
            cut(kind, _body.Written);
        _body.Length = 0;
    }

    private void Add(EntryKind kind, ReadOnlySpan<byte> entry)
    {
        if (_body.Length >= MaxInlineBytes)
            Cut(FrameKind.Part);
        _body.Varint((ulong)kind);
        _body.Varint((ulong)entry.Length);
        _body.Raw(entry);
    }
}
