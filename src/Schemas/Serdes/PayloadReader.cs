using System.Buffers.Binary;
using System.Text;

namespace Millrace.Schemas.Serdes;

/// <summary>
/// Reads the primitives that Avro and Protobuf share. Every declared length is checked against the remaining bytes.
/// </summary>
/// <exception cref="FormatException">Any read beyond the end.</exception>
internal sealed class PayloadReader(ReadOnlyMemory<byte> bytes)
{
    private const int MaxVarintBytes = 10;

    private int _position;
    private long _valuesLeft = 100_000 + 16L * bytes.Length;

    public bool IsAtEnd => _position == bytes.Length;

    public ReadOnlyMemory<byte> Rest => bytes[_position..];

    /// <summary>Counts a decoded value, since a payload can declare any number of zero-byte items.</summary>
    public void CountValue()
    {
        if (--_valuesLeft < 0)
            throw new FormatException("the payload declares too many items for its size");
    }

    public ReadOnlyMemory<byte> Take(ulong length)
    {
        if (length > (ulong)(bytes.Length - _position))
            throw new FormatException("the payload is truncated");
        _position += (int)length;
        return bytes.Slice(_position - (int)length, (int)length);
    }

    public ulong Fixed32() => BinaryPrimitives.ReadUInt32LittleEndian(Take(sizeof(uint)).Span);

    public ulong Fixed64() => BinaryPrimitives.ReadUInt64LittleEndian(Take(sizeof(ulong)).Span);

    public ulong Varint()
    {
        var value = 0UL;
        var span = bytes.Span[_position..];
        for (var i = 0; i < MaxVarintBytes && i < span.Length; i++)
        {
            value |= (ulong)(span[i] & 0x7f) << (7 * i);
            if (span[i] >= 0x80)
                continue;
            _position += i + 1;
            return value;
        }

        throw new FormatException("a varint is not terminated");
    }

    public long Zigzag() => Unzigzag(Varint());

    /// <summary>Reads what <see cref="WireOutput.Text"/> has written.</summary>
    public string? Text() => Zigzag() is >= 0 and var length ? Encoding.UTF8.GetString(Take((ulong)length).Span) : null;

    public static long Unzigzag(ulong value) => (long)(value >> 1) ^ -(long)(value & 1);
}
