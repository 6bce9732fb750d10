using Millrace.Protocol.Records;
using Millrace.Protocol.Records.Compression;

namespace Millrace.Connect.Config;

/// <summary>
/// How a connector compresses its batches. A pipeline's topics have gzip, the only codec that every client has.
/// Releases up to 0.5.0 stored lz4 for each pipeline, so there that value is not a user's choice.
/// </summary>
internal static class TopicCompression
{
    /// <summary>The fastest level at which events with their schemas are no larger than with LZ4.</summary>
    private const int FastGzipLevel = 2;

    public static CompressionType Compression(this ConnectorConfig config)
    {
        var codec = Enum.Parse<CompressionType>(config[KafkaProperties.CompressionType], ignoreCase: true);
        var isReleasedDefault = codec == CompressionType.Lz4 && JournalProperties.HasJournal(config.All)
            && !config[JournalProperties.AllowsLz4];
        return isReleasedDefault ? CompressionType.Gzip : codec;
    }

    public static int CompressionLevel(this ConnectorConfig config) =>
        config.Compression() == CompressionType.Gzip && JournalProperties.HasJournal(config.All)
            ? FastGzipLevel : Codec.DefaultLevel;
}
