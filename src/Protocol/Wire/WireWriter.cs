using System.Buffers;
using System.Buffers.Binary;
using System.Text;

namespace Millrace.Protocol.Wire;

/// <summary>
/// Writes Kafka's primitive types into a growable pooled buffer. One instance is reused for many messages; disposing it
/// returns the buffer.
/// If the owner sets <see cref="MaxSlices"/>, large stored records are not copied. They are listed in
/// <see cref="Slices"/>, which the owner sends between the buffered bytes. Their file descriptors are released by
/// <see cref="Clear"/>, or earlier by the owner.
/// </summary>
public sealed class WireWriter : IDisposable
{
    private const int MaxErrorCharacters = 1000;

    private const int InitialCapacity = 512;

    private readonly List<StoredSlice> _slices = [];
    private byte[] _buffer = ArrayPool<byte>.Shared.Rent(InitialCapacity);
    private int _slicesReleased;

    /// <summary>Bytes written since the last <see cref="Clear"/>, without those of <see cref="Slices"/>.</summary>
    public int Length { get; private set; }

    /// <summary>
    /// The maximum number of slices sent directly from files; by default 0, so that everything is copied.
    /// </summary>
    public int MaxSlices { get; set; }

    /// <summary>The minimum size in bytes of a slice that is sent directly from its file.</summary>
    public int MinSliceBytes { get; set; }

    /// <summary>The file ranges to send, in order.</summary>
    public IReadOnlyList<StoredSlice> Slices => _slices;

    /// <summary>Bytes of <see cref="Slices"/>.</summary>
    public long SlicedBytes { get; private set; }

    /// <summary>The written bytes; valid until the next write.</summary>
    public ReadOnlyMemory<byte> Written => _buffer.AsMemory(0, Length);

    public ReadOnlySpan<byte> WrittenSpan => _buffer.AsSpan(0, Length);

    /// <summary>Collects the error codes written, other than NONE; null disables collection.</summary>
    public List<ErrorCode>? Errors { get; set; }

    /// <summary>Bytes that the buffer holds before it grows.</summary>
    public int Capacity => _buffer.Length;

    public void Clear()
    {
        while (_slicesReleased < _slices.Count)
            ReleaseSlice();
        _slices.Clear();
        _slicesReleased = 0;
        Length = 0;
        SlicedBytes = 0;
    }

    /// <summary>
    /// Drops the first bytes, which have been sent, and the released slices. The rest moves to the front.
    /// </summary>
    public void Forget(int count)
    {
        _buffer.AsSpan(count, Length - count).CopyTo(_buffer);
        Length -= count;
        for (var i = 0; i < _slicesReleased; i++)
            SlicedBytes -= _slices[i].Length;
        _slices.RemoveRange(0, _slicesReleased);
        _slicesReleased = 0;
        for (var i = 0; i < _slices.Count; i++)
            _slices[i] = _slices[i] with { At = _slices[i].At - count };
    }

    /// <summary>Releases the descriptor of the first slice that still holds one.</summary>
    public void ReleaseSlice() => _slices[_slicesReleased++].Source.ReleaseDescriptor();

    public void Boolean(bool value) => Reserve(1)[0] = value ? (byte)1 : (byte)0;

    public void Int8(sbyte value) => Reserve(1)[0] = (byte)value;

    public void Int16(short value) => BinaryPrimitives.WriteInt16BigEndian(Reserve(2), value);

    public void ErrorCode(ErrorCode value)
    {
        Int16((short)value);
        if (value != Protocol.ErrorCode.None)
            Errors?.Add(value);
    }

    public void UInt16(ushort value) => BinaryPrimitives.WriteUInt16BigEndian(Reserve(2), value);

    public void Int32(int value) => BinaryPrimitives.WriteInt32BigEndian(Reserve(4), value);

    public void UInt32(uint value) => BinaryPrimitives.WriteUInt32BigEndian(Reserve(4), value);

    public void Int64(long value) => BinaryPrimitives.WriteInt64BigEndian(Reserve(8), value);

    public void Float64(double value) => BinaryPrimitives.WriteDoubleBigEndian(Reserve(8), value);

    public void Uuid(Uuid value) => value.Write(Reserve(Wire.Uuid.Size));

    public void UnsignedVarint(uint value)
    {
        while (value >= 0x80)
        {
            Reserve(1)[0] = (byte)(value | 0x80);
            value >>= 7;
        }

        Reserve(1)[0] = (byte)value;
    }

    public void String(string value, bool flexible)
    {
        var size = Encoding.UTF8.GetByteCount(value);
        if (size > short.MaxValue)
            throw new ArgumentException($"A string has {size} bytes, at most {short.MaxValue} can be written.");
        if (flexible)
            UnsignedVarint((uint)size + 1);
        else
            Int16((short)size);
        Encoding.UTF8.GetBytes(value, Reserve(size));
    }

    public void NullableString(string? value, bool flexible)
    {
        if (value is not null)
            String(value, flexible);
        else if (flexible)
            UnsignedVarint(0);
        else
            Int16(-1);
    }

    /// <summary>Writes an error message, truncated because it may quote arbitrarily long client input.</summary>
    public void ErrorMessage(string? value, bool flexible) => NullableString(
        value?.Length > MaxErrorCharacters ? value[..MaxErrorCharacters] + "..." : value, flexible);

    public void Bytes(ReadOnlyMemory<byte> value, bool flexible)
    {
        ArrayCount(value.Length, flexible);
        Raw(value.Span);
    }

    public void NullableBytes(ReadOnlyMemory<byte>? value, bool flexible)
    {
        if (value is { } bytes)
            Bytes(bytes, flexible);
        else
            ArrayCount(-1, flexible);
    }

    public void Records(in RecordData value, bool flexible)
    {
        ArrayCount(value.IsNull ? -1 : value.Length, flexible);
        if (value.Length >= MinSliceBytes && _slices.Count < MaxSlices && value.TryAcquireSlice(Length, out var slice))
        {
            _slices.Add(slice);
            SlicedBytes += slice.Length;
        }
        else if (value.Length > 0)
        {
            value.CopyTo(Reserve(value.Length));
        }
    }

    /// <summary>The length of an array, of bytes or of records; -1 for null.</summary>
    public void ArrayCount(int count, bool flexible)
    {
        if (flexible)
            UnsignedVarint((uint)(count + 1));
        else
            Int32(count);
    }

    public void NullableStruct<T>(T? value, short version)
        where T : class, IMessage
    {
        Int8(value is null ? (sbyte)-1 : (sbyte)1);
        value?.Write(this, version);
    }

    public void Raw(ReadOnlySpan<byte> bytes) => bytes.CopyTo(Reserve(bytes.Length));

    /// <summary>Begins a tagged field; pass the returned value to <see cref="EndTag"/>.</summary>
    public int BeginTag(uint tag)
    {
        UnsignedVarint(tag);
        return Length;
    }

    /// <summary>Puts the size of a tagged field before its bytes.</summary>
    public void EndTag(int start)
    {
        var size = Length - start;
        var before = Length;
        UnsignedVarint((uint)size);
        var prefix = Length - before;
        Span<byte> encoded = stackalloc byte[5];
        _buffer.AsSpan(before, prefix).CopyTo(encoded);
        _buffer.AsSpan(start, size).CopyTo(_buffer.AsSpan(start + prefix));
        encoded[..prefix].CopyTo(_buffer.AsSpan(start));
    }

    /// <summary>Overwrites an int32 that was written before, such as a frame's size.</summary>
    public void PatchInt32(int position, int value) =>
        BinaryPrimitives.WriteInt32BigEndian(_buffer.AsSpan(position, 4), value);

    /// <summary>Reserves <paramref name="count"/> bytes, which the caller must fill immediately.</summary>
    public Span<byte> Reserve(int count)
    {
        if (_buffer.Length - Length < count)
            Grow(count);
        var span = _buffer.AsSpan(Length, count);
        Length += count;
        return span;
    }

    public void Dispose()
    {
        Clear();
        ArrayPool<byte>.Shared.Return(_buffer);
        _buffer = [];
    }

    private void Grow(int count)
    {
        var wanted = Math.Max((long)_buffer.Length * 2, (long)Length + count);
        var larger = ArrayPool<byte>.Shared.Rent((int)Math.Min(wanted, Array.MaxLength));
        _buffer.AsSpan(0, Length).CopyTo(larger);
        ArrayPool<byte>.Shared.Return(_buffer);
        _buffer = larger;
    }
}
