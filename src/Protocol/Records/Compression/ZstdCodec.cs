using ZstdSharp;

namespace Millrace.Protocol.Records.Compression;

/// <summary>
/// Zstandard frames, with or without content size. The whole input is decoded into one buffer, so no window is
/// allocated whose size an attacker chose; where the content size is unknown the buffer doubles until it fits.
/// </summary>
internal static class ZstdCodec
{
    private const int KafkaDefaultLevel = 3;
    private const int MinBufferSize = 64 * 1024;

    [ThreadStatic]
    private static Decompressor? s_decompressor;

    public static DecompressResult Decompress(ReadOnlySpan<byte> source, PooledBuffer target)
    {
        if (source.IsEmpty)
            return DecompressResult.Ok; // only zstd accepts an empty stream
        Decompressor decompressor = s_decompressor ??= new Decompressor();
        Span<byte> destination = target.GetSpan(Math.Min(MinBufferSize, target.Limit));
        int written;
        while (!decompressor.TryUnwrap(source, destination, out written))
        {
            if (destination.Length >= target.Limit)
                return DecompressResult.TooLarge;
            destination = target.GetSpan((int)Math.Min(target.Limit, 2L * destination.Length));
        }

        target.Advance(written);
        return DecompressResult.Ok;
    }

    /// <summary>The size that the frames state, or else the most that their blocks can hold.</summary>
    /// <exception cref="ZstdException">The frames are malformed.</exception>
    public static long StatedSize(ReadOnlySpan<byte> source) =>
        long.CreateSaturating(Decompressor.GetDecompressedSize(source));

    public static void Compress(int level, ReadOnlySpan<byte> source, PooledBuffer target)
    {
        using var compressor = new Compressor(level == Codec.DefaultLevel ? KafkaDefaultLevel : level);
        Span<byte> destination = target.GetSpan(Compressor.GetCompressBound(source.Length));
        target.Advance(compressor.Wrap(source, destination));
    }
}
