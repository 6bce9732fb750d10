using System.Buffers;
using System.Buffers.Binary;
using K4os.Compression.LZ4;
using K4os.Compression.LZ4.Streams;
using K4os.Hash.xxHash;

namespace Millrace.Protocol.Records.Compression;

/// <summary>
/// LZ4 frames, written as Java does: independent blocks of 64 KiB without checksums. One frame is read; like Kafka's
/// reader this one does not look at what follows. The frame is taken apart here (lz4_Frame_format.md), for the
/// library's reader leaves garbage for each.
/// </summary>
internal static class Lz4Codec
{
    private const int BlockSize = 64 * 1024;
    private const uint Magic = 0x184D2204;
    private const int VersionAndDictionaryBits = 0xC3;
    private const int FirstVersion = 0x40;
    private const int ContentChecksumFlag = 0x04;
    private const int ContentSizeFlag = 0x08;
    private const int BlockChecksumFlag = 0x10;
    private const int IndependentBlocksFlag = 0x20;

    /// <exception cref="ArgumentOutOfRangeException">The frame is not whole.</exception>
    public static DecompressResult Decompress(ReadOnlySpan<byte> source, PooledBuffer target)
    {
        if (TakeNumber(ref source) != Magic
            || source is not [byte flags, (0x40 or 0x50 or 0x60 or 0x70) and byte sizeCode, ..])
            return DecompressResult.Corrupt;
        uint hash = XXH32.DigestOf(Take(ref source, (flags & ContentSizeFlag) == 0 ? 2 : 2 + sizeof(long)));
        if ((flags & VersionAndDictionaryBits) != FirstVersion || Take(ref source, 1)[0] != (byte)(hash >> 8))
            return DecompressResult.Corrupt;
        int blockSize = 256 << (2 * (sizeCode >> 4));
        while (TakeNumber(ref source) is var size and not 0)
        {
            ReadOnlySpan<byte> block = Take(ref source, (int)(size & int.MaxValue));
            if (block.Length > blockSize
                || ((flags & BlockChecksumFlag) != 0 && TakeNumber(ref source) != XXH32.DigestOf(block)))
                return DecompressResult.Corrupt;
            if (size > int.MaxValue)
                target.Write(block); // the highest bit says that it is not compressed
            else if (!TryDecode(block, blockSize, (flags & IndependentBlocksFlag) == 0 ? target.Span : [], target))
                return DecompressResult.Corrupt;
        }

        return (flags & ContentChecksumFlag) == 0 || TakeNumber(ref source) == XXH32.DigestOf(target.Span)
            ? DecompressResult.Ok
            : DecompressResult.Corrupt;
    }

    public static void Compress(int level, ReadOnlySpan<byte> source, PooledBuffer target) =>
        LZ4Frame.Encode(source, target, new LZ4EncoderSettings
        {
            BlockSize = BlockSize,
            ChainBlocks = false,
            CompressionLevel = level is > 9 and <= 12 ? (LZ4Level)level
                : level is >= 3 and <= 9 or > 12 ? LZ4Level.L09_HC : LZ4Level.L00_FAST,
        });

    /// <summary>Into room of its own: the library does not tell a block that is wrong from one without room.</summary>
    private static bool TryDecode(ReadOnlySpan<byte> block, int most, ReadOnlySpan<byte> before, PooledBuffer target)
    {
        byte[] room = ArrayPool<byte>.Shared.Rent(most);
        int length = LZ4Codec.Decode(block, room.AsSpan(0, most), before);
        if (length > 0)
            target.Write(room.AsSpan(0, length));
        ArrayPool<byte>.Shared.Return(room);
        return length >= 0;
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
