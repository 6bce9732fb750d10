using ZstdSharp;

namespace Millrace.Protocol.Records.Compression;

/// <summary>
/// Zstandard frames, with or without content size. The whole input is decoded into one buffer, so no window is
/// allocated whose size an attacker chose; where the content size is unknown the buffer doubles until it fits.
/// </summary>
internal static class ZstdCodec
{
    private const int KafkaDefaultLevel = 3;
    private const int LeastRoom = 64 * 1024;

    [ThreadStatic]
    private static Decompressor? s_decompressor;

    public static DecompressResult Decompress(ReadOnlySpan<byte> source, PooledBuffer target)
    {
        if (source.IsEmpty)
            return DecompressResult.Ok; // an empty stream, for zstd alone
        Decompressor decompressor = s_decompressor ??= new Decompressor();
        Span<byte> room = target.GetSpan(Math.Min(LeastRoom, target.Limit));
        int written;
        while (!decompressor.TryUnwrap(source, room, out written))
        {
            if (room.Length >= target.Limit)
                return DecompressResult.TooLarge;
            room = target.GetSpan((int)Math.Min(target.Limit, 2L * room.Length));
        }

        target.Advance(written);
        return DecompressResult.Ok;
    }

    public static void Compress(int level, ReadOnlySpan<byte> source, PooledBuffer target)
    {
        using var compressor = new Compressor(level == Codec.DefaultLevel ? KafkaDefaultLevel : level);
        Span<byte> room = target.GetSpan(Compressor.GetCompressBound(source.Length));
        target.Advance(compressor.Wrap(source, room));
    }
}
