using System.Buffers.Binary;
using K4os.Compression.LZ4;
using K4os.Hash.xxHash;

namespace Millrace.Protocol.Records.Compression;

/// <summary>
/// LZ4 frames, written as independent blocks without checksums. Like Kafka's reader, this one reads one frame and
/// ignores what follows. The frame is handled here (lz4_Frame_format.md) because the library allocates for each frame,
/// and copies each block.
/// </summary>
internal static class Lz4Codec
{
    /// <summary>The codes for blocks of 64 KiB, as Java writes them, and of 256 KiB.</summary>
    private const byte SmallBlocks = 0x40, LargeBlocks = 0x50;
    private const int UsualBatchBytes = 1 << 20;
    private const uint Magic = 0x184D2204;
    private const int VersionAndDictionaryBits = 0xC3;
    private const int FirstVersion = 0x40;
    private const int ContentChecksumFlag = 0x04;
    private const int ContentSizeFlag = 0x08;
    private const int BlockChecksumFlag = 0x10;
    private const int IndependentBlocksFlag = 0x20;

    /// <exception cref="ArgumentOutOfRangeException">The frame is truncated.</exception>
    public static DecompressResult Decompress(ReadOnlySpan<byte> source, PooledBuffer target)
    {
        if (TakeNumber(ref source) != Magic
            || source is not [byte flags, (0x40 or 0x50 or 0x60 or 0x70) and byte sizeCode, ..])
            return DecompressResult.Corrupt;
        uint hash = XXH32.DigestOf(Take(ref source, (flags & ContentSizeFlag) == 0 ? 2 : 2 + sizeof(long)));
        if ((flags & VersionAndDictionaryBits) != FirstVersion || Take(ref source, 1)[0] != (byte)(hash >> 8))
            return DecompressResult.Corrupt;
        int blockSize = BlockSizeOf(sizeCode);
        while (TakeNumber(ref source) is var size and not 0)
        {
            ReadOnlySpan<byte> block = Take(ref source, (int)(size & int.MaxValue));
            if (block.IsEmpty || block.Length > blockSize
                || ((flags & BlockChecksumFlag) != 0 && TakeNumber(ref source) != XXH32.DigestOf(block)))
                return DecompressResult.Corrupt;
            if (target.Length == 0 && source.Length > 2 * sizeof(uint))
                ReserveForBlocks(block.Length, source.Length, blockSize, target);
            if (size > int.MaxValue)
                target.Write(block); // the highest bit says that it is not compressed
            else if (!TryDecode(block, blockSize, isChained: (flags & IndependentBlocksFlag) == 0, target))
                return DecompressResult.Corrupt;
        }

        return (flags & ContentChecksumFlag) == 0 || TakeNumber(ref source) == XXH32.DigestOf(target.Span)
            ? DecompressResult.Ok
            : DecompressResult.Corrupt;
    }

    public static void Compress(int level, ReadOnlySpan<byte> source, PooledBuffer target)
    {
        LZ4Level effort = level is > 9 and <= 12 ? (LZ4Level)level
            : level is >= 3 and <= 9 or > 12 ? LZ4Level.L09_HC : LZ4Level.L00_FAST;

        // Each block spells out once more what the records repeat, such as a schema, so a large batch gets fewer.
        byte sizeCode = source.Length > BlockSizeOf(LargeBlocks) ? LargeBlocks : SmallBlocks;
        ReadOnlySpan<byte> descriptor = [FirstVersion | IndependentBlocksFlag, sizeCode];
        WriteNumber(Magic, target);
        target.Write(descriptor);
        target.Write([(byte)(XXH32.DigestOf(descriptor) >> 8)]);
        while (!source.IsEmpty)
            WriteBlock(Take(ref source, Math.Min(source.Length, BlockSizeOf(sizeCode))), effort, target);
        WriteNumber(0, target);
    }

    private static int BlockSizeOf(byte code) => 256 << (2 * (code >> 4));

    /// <summary>Spares a frame of several blocks the copies of a buffer that doubles.</summary>
    private static void ReserveForBlocks(int firstBlockBytes, int otherBytes, int blockSize, PooledBuffer target)
    {
        long estimatedCount = 2L + (otherBytes / firstBlockBytes);
        long plausible = Math.Max(UsualBatchBytes, Codec.UsualRatio * (firstBlockBytes + otherBytes));
        target.GetSpan((int)Math.Min(estimatedCount * blockSize, Math.Min(plausible, target.Limit)));
    }

    private static void WriteBlock(ReadOnlySpan<byte> block, LZ4Level effort, PooledBuffer target)
    {
        Span<byte> space = target.GetSpan(sizeof(uint) + LZ4Codec.MaximumOutputSize(block.Length));
        int length = LZ4Codec.Encode(block, space[sizeof(uint)..], effort);
        if (length > 0 && length < block.Length)
        {
            WriteNumber((uint)length, target);
            target.Advance(length);
            return;
        }

        WriteNumber((uint)block.Length | (1u << 31), target);
        target.Write(block);
    }

    private static void WriteNumber(uint number, PooledBuffer target)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(target.GetSpan(sizeof(uint)), number);
        target.Advance(sizeof(uint));
    }

    private static bool TryDecode(ReadOnlySpan<byte> block, int maxLength, bool isChained, PooledBuffer target)
    {
        int length = DecodedLength(block);
        if (length <= 0 || length > maxLength)
            return false;
        Span<byte> destination = target.GetSpan(length)[..length];
        bool isDecoded = LZ4Codec.Decode(block, destination, isChained ? target.Span : []) == length;
        target.Advance(length);
        return isDecoded;
    }

    /// <summary>
    /// The decoded length of a block, from its sequences (lz4_Block_format.md). Returns -1 for a match at distance 0,
    /// for which the library would leave the buffer's previous content: another client's records.
    /// </summary>
    private static int DecodedLength(ReadOnlySpan<byte> block)
    {
        const int MinMatch = 4;
        int length = 0;
        while (true)
        {
            byte token = Take(ref block, 1)[0];
            int literals = TakeLength(ref block, token >> 4);
            length += Take(ref block, literals).Length;
            if (block.IsEmpty)
                return length;
            if (Take(ref block, sizeof(ushort)) is [0, 0])
                return -1;
            length += MinMatch + TakeLength(ref block, token & 0xF);
        }
    }

    /// <summary>Reads a length of four bits. If all are set, bytes are added up to the first one below 255.</summary>
    private static int TakeLength(ref ReadOnlySpan<byte> block, int bits)
    {
        if (bits < 0xF)
            return bits;
        if (block is [< byte.MaxValue, ..])
            return bits + Take(ref block, 1)[0];
        int full = block.IndexOfAnyExcept(byte.MaxValue);
        return bits + (Take(ref block, full).Length * byte.MaxValue) + Take(ref block, 1)[0];
    }

    private static uint TakeNumber(ref ReadOnlySpan<byte> source) =>
        BinaryPrimitives.ReadUInt32LittleEndian(Take(ref source, sizeof(uint)));

    private static ReadOnlySpan<byte> Take(scoped ref ReadOnlySpan<byte> source, int count)
    {
        ReadOnlySpan<byte> taken = source[..count];
        source = source[count..];
        return taken;
    }
}
