using Millrace.Schemas.Serdes;

namespace Millrace.Schemas.Journal;

/// <summary>Reads what an <see cref="EntryOutput"/> has written, and assembles its blobs. Owned by one task.</summary>
/// <param name="skipsChanges">Whether the blobs of changes are passed over.</param>
/// <param name="maxBlobBytes">The longest blob for which memory is taken.</param>
/// <exception cref="FormatException">Any read of what is not there.</exception>
internal sealed class EntryInput(bool skipsChanges, int maxBlobBytes)
{
    private const int MaxSchemaBytes = 32 << 20;

    private readonly WireOutput _scratch = new();
    private readonly Queue<byte[]> _blobs = new();
    private readonly Dictionary<int, byte[]> _schemas = [];
    private PayloadReader _body = new(default);
    private Memory<byte> _unfilled;
    private bool _skipsBlob;
    private long _schemaBytes;
    private int _bytesAfterEntry;

    public void Open(ReadOnlyMemory<byte> body) => _body = new PayloadReader(body);

    /// <summary>Moves to the frame's next entry that is no part of a blob; null at its end.</summary>
    public EntryKind? Begin()
    {
        while (!_body.IsAtEnd)
        {
            var kind = (EntryKind)Count((int)EntryKind.End);
            var length = Count(int.MaxValue);
            _bytesAfterEntry = _body.Rest.Length - length;
            if (kind == EntryKind.Piece)
                Fill(Take(length));
            else if (!_unfilled.IsEmpty)
                throw new FormatException("a blob is incomplete");
            else if (kind == EntryKind.Blob)
                Announce();
            else
                return kind;
        }
        return null;
    }

    /// <summary>Passes over what is left of the entry.</summary>
    public void End()
    {
        Take(_body.Rest.Length - _bytesAfterEntry);
        _blobs.Clear();
    }

    public int Count(int max) =>
        _body.Varint() is var count && count <= (ulong)max ? (int)count
        : throw new FormatException($"{count} stands where at most {max} is possible");

    public long Zigzag() => _body.Zigzag();

    public ReadOnlySpan<byte> Take(int length) => _body.Take(unchecked((ulong)length)).Span;

    public byte[] Bytes()
    {
        var length = Count(int.MaxValue);
        return length <= EntryOutput.MaxInlineBytes ? Take(length).ToArray() : TakeBlob(length);
    }

    /// <summary>Like <see cref="Bytes"/>, but a part of the frame is not copied.</summary>
    public ReadOnlyMemory<byte> Slice()
    {
        var length = Count(int.MaxValue);
        return length <= EntryOutput.MaxInlineBytes ? _body.Take((ulong)length) : TakeBlob(length);
    }

    /// <summary>Returns the same array for a schema after each checkpoint, because converters know it by that.
    /// </summary>
    public byte[] Schema()
    {
        var schema = Bytes();
        var hash = default(HashCode);
        hash.AddBytes(schema);
        var key = hash.ToHashCode();
        if (_schemas.TryGetValue(key, out var known) && known.AsSpan().SequenceEqual(schema))
            return known;
        if ((_schemaBytes += schema.Length) > MaxSchemaBytes)
        {
            _schemas.Clear();
            _schemaBytes = schema.Length;
        }
        return _schemas[key] = schema;
    }

    /// <summary>A buffer that is valid until the next call.</summary>
    public WireOutput EmptyScratch()
    {
        _scratch.Length = 0;
        return _scratch;
    }

    private byte[] TakeBlob(int length) => _blobs.TryDequeue(out var blob) && blob.Length == length ? blob
        : throw new FormatException("a blob is missing");

    private void Announce()
    {
        _skipsBlob = (EntryKind)Count((int)EntryKind.End) is EntryKind.Change or EntryKind.Row && skipsChanges;
        var length = Count(maxBlobBytes);
        if (_skipsBlob)
            return;
        var blob = GC.AllocateUninitializedArray<byte>(length);
        _blobs.Enqueue(blob);
        _unfilled = blob;
    }

    private void Fill(ReadOnlySpan<byte> piece)
    {
        if (_skipsBlob)
            return;
        if (!piece.TryCopyTo(_unfilled.Span))
            throw new FormatException("a blob is longer than it was announced");

        // An empty slice would keep the blob alive.
        _unfilled = piece.Length == _unfilled.Length ? default : _unfilled[piece.Length..];
    }
}
