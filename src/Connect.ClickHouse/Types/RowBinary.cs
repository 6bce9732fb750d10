using System.Buffers.Binary;
using System.Text;
using Millrace.Schemas.Json;

namespace Millrace.Connect.ClickHouse.Types;

/// <summary>The integers and strings of ClickHouse's format RowBinary.</summary>
internal static class RowBinary
{
    public static void Integer(this JsonOutput output, long number, int width)
    {
        Span<byte> bytes = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, number);
        output.Raw(bytes[..Math.Min(width, sizeof(long))]);
        for (var i = sizeof(long); i < width; i++)
            output.Raw((byte)(number >> 63));
    }

    public static void Varint(this JsonOutput output, int count)
    {
        for (; count >= 0x80; count >>= 7)
            output.Raw((byte)(count | 0x80));
        output.Raw((byte)count);
    }

    public static void Sized(this JsonOutput output, ReadOnlySpan<byte> bytes)
    {
        output.Varint(bytes.Length);
        output.Raw(bytes);
    }

    public static void Sized(this JsonOutput output, string text) => output.Sized(Encoding.UTF8.GetBytes(text));

    public static ArraySegment<byte> Take(ref ArraySegment<byte> input, int count)
    {
        var taken = input[..count];
        input = input[count..];
        return taken;
    }

    public static ArraySegment<byte> TakeSized(ref ArraySegment<byte> input)
    {
        for (var (count, shift) = (0, 0); ; shift += 7)
        {
            var next = Take(ref input, 1)[0];
            count |= (next & 0x7F) << shift;
            if (next < 0x80)
                return Take(ref input, count);
        }
    }
}
