using System.Runtime.Intrinsics;

namespace Millrace.Protocol.Records.Compression;

/// <summary>
/// Decodes one raw Snappy block. Snappier's public API does not fit the produce path: it allocates a decoder for each
/// block, and it accepts trailing bytes, which librdkafka's consumers refuse.
/// </summary>
internal static class SnappyDecoder
{
    private const int LongLiteral = 60;

    /// <summary>Most elements are short, and a copy of fixed size is one instruction.</summary>
    private const int ShortCopy = 16;

    /// <summary>Returns false unless the block fills the destination exactly and ends there.</summary>
    public static bool TryDecompress(ReadOnlySpan<byte> block, Span<byte> destination)
    {
        int read = block.IndexOfAnyInRange((byte)0, (byte)0x7F) + 1; // skips the varint of the length
        int written = 0;
        while (read < block.Length)
        {
            int tag = block[read++];
            int kind = tag & 3;
            int high = tag >> 2;
            int operandBytes = kind == 0 ? Math.Max(high - LongLiteral + 1, 0) : 1 << (kind - 1);
            if (operandBytes > block.Length - read)
                return false;
            long operand = 0;
            for (int i = 0; i < operandBytes; i++)
                operand |= (long)block[read++] << (8 * i);

            long length = kind == 1 ? (high & 7) + 4 : (kind == 0 && high >= LongLiteral ? operand : high) + 1;
            if (length > destination.Length - written)
                return false;
            if (kind == 0)
            {
                if (length > block.Length - read)
                    return false;
                Copy(block[read..], destination[written..], (int)length);
                read += (int)length;
            }
            else
            {
                long distance = kind == 1 ? operand + (high >> 3 << 8) : operand;
                if (distance == 0 || distance > written)
                    return false;
                Repeat(destination, written - (int)distance, written, (int)length);
            }

            written += (int)length;
        }

        return written == destination.Length;
    }

    /// <summary>A back reference may be longer than its distance; it then repeats its own output.</summary>
    private static void Repeat(Span<byte> output, int from, int to, int length)
    {
        for (int end = to + length; to < end;)
        {
            int count = Math.Min(to - from, end - to);
            Copy(output[from..], output[to..], count);
            to += count;
        }
    }

    /// <summary>May write past <paramref name="length"/>; the next elements overwrite those bytes.</summary>
    private static void Copy(ReadOnlySpan<byte> source, Span<byte> target, int length)
    {
        if (length <= ShortCopy && source.Length >= ShortCopy && target.Length >= ShortCopy)
            Vector128.Create(source).CopyTo(target);
        else
            source[..length].CopyTo(target);
    }
}
