using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Text;

namespace Millrace.Schemas.Serdes;

/// <summary>A growing buffer for the primitives that Avro and Protobuf share. Reused by one thread.</summary>
internal sealed class WireOutput
{
    private const int MaxVarintBytes = 10;
    private byte[] _buffer = new byte[256];

    public int Length { get; set; }

    /// <summary>The bytes so far; valid until the next write.</summary>
    public ArraySegment<byte> Written => new(_buffer, 0, Length);

    /// <summary>Returns space for at least this many bytes. The caller adds what it uses to <see cref="Length"/>.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public Span<byte> Reserve(int count)
    {
        if (_buffer.Length - Length < count)
            Grow(count);
        return _buffer.AsSpan(Length);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Byte(byte value)
    {
        Reserve(1)[0] = value;
        Length++;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Raw(ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(Reserve(bytes.Length));
        Length += bytes.Length;
    }

    public void Varint(ulong value)
    {
        var space = Reserve(MaxVarintBytes);
        var count = 0;
        for (; value >= 0x80; value >>= 7)
            space[count++] = (byte)(value | 0x80);
        space[count] = (byte)value;
        Length += count + 1;
    }

    public void Zigzag(long value) => Varint((ulong)((value << 1) ^ (value >> 63)));

    /// <summary>Writes a text that may be null, for <see cref="PayloadReader.Text"/>.</summary>
    public void Text(string? text)
    {
        Zigzag(text is null ? -1 : Encoding.UTF8.GetByteCount(text));
        if (text is not null)
            Length += Encoding.UTF8.GetBytes(text, Reserve(Encoding.UTF8.GetMaxByteCount(text.Length)));
    }

    public void Fixed32(uint value)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(Reserve(sizeof(uint)), value);
        Length += sizeof(uint);
    }

    public void Fixed64(ulong value)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(Reserve(sizeof(ulong)), value);
        Length += sizeof(ulong);
    }

    /// <summary>Leaves one byte for a length or count that is known only later, and returns its position.</summary>
    public int BeginPrefix()
    {
        Byte(0);
        return Length - 1;
    }

    /// <summary>Writes the varint that <see cref="BeginPrefix"/> left out, and moves what follows if it is longer.
    /// </summary>
    public void EndPrefix(int position, ulong value)
    {
        if (value < 0x80)
        {
            _buffer[position] = (byte)value;
            return;
        }
        var (end, more) = (Length, (int)ulong.Log2(value) / 7);
        Reserve(MaxVarintBytes);
        _buffer.AsSpan((position + 1)..end).CopyTo(_buffer.AsSpan(position + 1 + more));
        Length = position;
        Varint(value);
        Length = end + more;
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private void Grow(int count) => Array.Resize(ref _buffer, Math.Max(_buffer.Length * 2, Length + count));
}
