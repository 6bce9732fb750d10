namespace Millrace.Protocol.Records.Compression;

/// <summary>How a decompression ended.</summary>
public enum DecompressResult
{
    Ok,

    /// <summary>The bytes are not a whole stream of the codec.</summary>
    Corrupt,

    /// <summary>The content is longer than the limit.</summary>
    TooLarge,

    /// <summary>The codec number is undefined.</summary>
    UnknownCodec,
}

/// <summary>
/// Compresses and decompresses record sections with Kafka's codecs. Decompression catches the libraries' exceptions,
/// and its output never exceeds the caller's limit, whatever the input claims.
/// </summary>
public static class Codec
{
    /// <summary>The codec's default level.</summary>
    public const int DefaultLevel = int.MinValue;

    /// <summary>The multiple of a compressed size that is reserved before the content proves to be larger.</summary>
    internal const long UsualRatio = 4;

    /// <summary>
    /// Decompresses into <paramref name="content"/>, which the caller disposes where the result is Ok.
    /// </summary>
    public static DecompressResult TryDecompress(
        CompressionType type, ReadOnlySpan<byte> source, int limit, out PooledBuffer? content)
    {
        var buffer = new PooledBuffer(0, limit);
        DecompressResult result = TryDecompress(type, source, buffer);
        content = result == DecompressResult.Ok ? buffer : null;
        return result;
    }

    /// <summary>
    /// Decompresses into an empty buffer, up to its limit. The buffer is disposed unless the result is Ok.
    /// </summary>
    public static DecompressResult TryDecompress(CompressionType type, ReadOnlySpan<byte> source, PooledBuffer target)
    {
        DecompressResult result;
        try
        {
            target.GetSpan((int)Math.Min(Math.Max(EstimateContentSize(type, source), 1024), target.Limit));
            result = Decompress(type, source, target);
        }
        catch (BufferLimitException)
        {
            result = DecompressResult.TooLarge;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Hostile bytes make the libraries throw many types; all of them mean the same here.
            result = DecompressResult.Corrupt;
        }

        if (result != DecompressResult.Ok)
            target.Dispose();
        return result;
    }

    public static void Compress(CompressionType type, int level, ReadOnlySpan<byte> source, PooledBuffer target)
    {
        switch (type)
        {
            case CompressionType.None:
                target.Write(source);
                break;
            case CompressionType.Gzip:
                GzipCodec.Compress(level, source, target);
                break;
            case CompressionType.Snappy:
                SnappyCodec.Compress(source, target);
                break;
            case CompressionType.Lz4:
                Lz4Codec.Compress(level, source, target);
                break;
            case CompressionType.Zstd:
                ZstdCodec.Compress(level, source, target);
                break;
            default:
                throw new ArgumentOutOfRangeException(nameof(type));
        }
    }

    /// <summary>A size that the input states can only lower the estimate, since it may be false.</summary>
    private static long EstimateContentSize(CompressionType type, ReadOnlySpan<byte> source)
    {
        long stated = type switch
        {
            CompressionType.Gzip => GzipCodec.StatedSize(source),
            CompressionType.Zstd => ZstdCodec.StatedSize(source),
            CompressionType.Lz4 => 0, // it makes its own estimate from the first block
            _ => long.MaxValue,
        };
        return Math.Min(UsualRatio * source.Length, stated);
    }

    private static DecompressResult Decompress(CompressionType type, ReadOnlySpan<byte> source, PooledBuffer target)
    {
        switch (type)
        {
            case CompressionType.None:
                target.Write(source);
                return DecompressResult.Ok;
            case CompressionType.Gzip:
                return GzipCodec.Decompress(source, target);
            case CompressionType.Snappy:
                return SnappyCodec.Decompress(source, target);
            case CompressionType.Lz4:
                return Lz4Codec.Decompress(source, target);
            case CompressionType.Zstd:
                return ZstdCodec.Decompress(source, target);
            default:
                return DecompressResult.UnknownCodec;
        }
    }
}
