using Millrace.Base.Config;
using Millrace.Base.Owning;
using Millrace.Core.Configs;
using Millrace.Core.Controller;
using Millrace.Core.Log;
using Millrace.Core.Log.Cleaner;
using Millrace.Protocol;
using Millrace.Protocol.Records;

namespace Millrace.Broker.Cluster;

/// <summary>Translates a topic's configuration into log settings.</summary>
internal static class TopicLogSettings
{
    private const int MinDecompressedLimit = 16 << 20;
    private const int MaxDecompressedLimit = 128 << 20;
    private const int Expansion = 16;
    private const long WriteBehindBytes = 8 << 20; // a few milliseconds of disk throughput

    public static LogSettings Of(TopicImage topic, ConfigsImage cluster, BrokerSettings settings)
    {
        var configs = new EffectiveValues(settings, cluster, topic.Configs);
        var policies = configs[TopicConfigs.CleanupPolicy];
        var compacts = policies.Contains("compact");
        var compression = configs[TopicConfigs.CompressionType];
        var isBounded = settings[BrokerConfigs.LogPageCacheBytes] >= 0;
        var link = LinkEntry.Of(topic.Configs);
        return new LogSettings
        {
            SegmentBytes = configs[TopicConfigs.SegmentBytes],
            SegmentMs = compacts
                ? Math.Min(configs[TopicConfigs.SegmentMs], configs[TopicConfigs.MaxCompactionLagMs])
                : configs[TopicConfigs.SegmentMs],
            SegmentIndexBytes = configs[TopicConfigs.SegmentIndexBytes],
            IndexIntervalBytes = configs[TopicConfigs.IndexIntervalBytes],
            MaxMessageBytes = configs[TopicConfigs.MaxMessageBytes],
            TimestampType = Enum.Parse<TimestampType>(configs[TopicConfigs.MessageTimestampType]),
            TimestampBeforeMaxMs = configs[TopicConfigs.MessageTimestampBeforeMaxMs],
            TimestampAfterMaxMs = configs[TopicConfigs.MessageTimestampAfterMaxMs],
            Compact = compacts,
            Delete = policies.Contains("delete") && link is not { IsCopy: true },
            Link = link,
            Compression = Codec(compression),
            CompressionLevel = Level(compression, configs),
            RetentionMs = configs[TopicConfigs.RetentionMs],
            RetentionBytes = configs[TopicConfigs.RetentionBytes],
            IsTiered = configs[TopicConfigs.RemoteStorageEnable],
            IsCopyDisabled = configs[TopicConfigs.RemoteLogCopyDisable],
            DeletesOnDisable = settings[TieringConfigs.SystemEnable] && configs[TopicConfigs.RemoteLogDeleteOnDisable],
            LocalRetentionMs = Local(TopicConfigs.LocalRetentionMs, TopicConfigs.RetentionMs),
            LocalRetentionBytes = Local(TopicConfigs.LocalRetentionBytes, TopicConfigs.RetentionBytes),
            MaxDecompressedBytes = Math.Min(
                configs[TopicConfigs.MaxDecompressedMessageBytes],
                DecompressedBytes(configs[TopicConfigs.MaxMessageBytes])),
            SegmentJitterMs = configs[TopicConfigs.SegmentJitterMs],
            FileDeleteDelayMs = configs[TopicConfigs.FileDeleteDelayMs],
            FlushMessages = configs[TopicConfigs.FlushMessages],
            FlushMs = configs[TopicConfigs.FlushMs],
            IsRelaxed = settings[BrokerConfigs.LogFlushRelaxed],
            WriteBehindBytes = isBounded ? WriteBehindBytes : long.MaxValue,
            MaxPendingBytes = isBounded ? settings[BrokerConfigs.LogFlushMaxPendingBytes] : long.MaxValue,
            Encrypts = configs[TopicConfigs.EncryptionEnable],
            Schemas = ValidationConfigs.Rules(configs),
            Erasures = Erasure.AllOf(topic.Id, topic.Configs, settings.DeleteFormat),
            StaysSmall = IsInternal(topic) && !configs[TopicConfigs.RemoteStorageEnable],
            Preallocate = configs[TopicConfigs.Preallocate],
            WritesZerosAhead = !configs[TopicConfigs.Preallocate],
            MinCleanableDirtyRatio = configs[TopicConfigs.MinCleanableDirtyRatio],
            MinCompactionLagMs = configs[TopicConfigs.MinCompactionLagMs],
            MaxCompactionLagMs = configs[TopicConfigs.MaxCompactionLagMs],
            DeleteRetentionMs = configs[TopicConfigs.DeleteRetentionMs],
            ProducerIdExpirationMs = settings[BrokerConfigs.ProducerIdExpirationMs],
        };

        long Local(LongSetting local, LongSetting total) =>
            configs[local] != TieringRules.LikeTotal ? configs[local]
            : policies.Contains("delete") ? configs[total]
            : -1;
    }

    private static bool IsInternal(TopicImage topic) => ServerTopics.HasOnlyState(topic.Name)
        || Ownership.Parse(topic.Configs.GetValueOrDefault(InventorySettings.Owner)) is { IsInternal: true };

    /// <summary>
    /// The limit on a batch's decompressed size, which grows with max.message.bytes. It is rounded down to whole MiB:
    /// Kafka's default would give just over 16 MiB and need a 32 MiB buffer.
    /// </summary>
    private static int DecompressedBytes(int messageBytes) =>
        (int)Math.Clamp((long)Expansion * messageBytes >> 20 << 20, MinDecompressedLimit, MaxDecompressedLimit);

    private static CompressionType? Codec(string name) => name switch
    {
        "producer" => null,
        "uncompressed" => CompressionType.None,
        _ => Enum.Parse<CompressionType>(name, ignoreCase: true),
    };

    private static int Level(string codec, SettingValues configs) => codec switch
    {
        "gzip" when configs[TopicConfigs.CompressionGzipLevel] is not -1 and var level => level,
        "lz4" => configs[TopicConfigs.CompressionLz4Level],
        "zstd" => configs[TopicConfigs.CompressionZstdLevel],
        _ => Protocol.Records.Compression.Codec.DefaultLevel,
    };
}
