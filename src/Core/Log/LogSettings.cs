using Millrace.Base.Owning;
using Millrace.Core.Log.Cleaner;
using Millrace.Protocol.Records;

namespace Millrace.Core.Log;

/// <summary>The topic settings in effect for one partition's log, with Kafka's defaults.</summary>
internal sealed record LogSettings
{
    public static readonly LogSettings Default = new();

    /// <summary>segment.bytes</summary>
    public int SegmentBytes { get; init; } = 1024 * 1024 * 1024;

    /// <summary>segment.ms</summary>
    public long SegmentMs { get; init; } = 7L * 24 * 60 * 60 * 1000;

    /// <summary>segment.index.bytes</summary>
    public int SegmentIndexBytes { get; init; } = 10 * 1024 * 1024;

    /// <summary>index.interval.bytes</summary>
    public int IndexIntervalBytes { get; init; } = 4096;

    /// <summary>max.message.bytes</summary>
    public int MaxMessageBytes { get; init; } = 1_048_588;

    /// <summary>message.timestamp.type</summary>
    public TimestampType TimestampType { get; init; } = TimestampType.CreateTime;

    /// <summary>message.timestamp.before.max.ms</summary>
    public long TimestampBeforeMaxMs { get; init; } = long.MaxValue;

    /// <summary>message.timestamp.after.max.ms</summary>
    public long TimestampAfterMaxMs { get; init; } = 60L * 60 * 1000;

    /// <summary>cleanup.policy includes "compact".</summary>
    public bool Compact { get; init; }

    /// <summary>cleanup.policy includes "delete", and the log is no copy, whose start follows its source's.</summary>
    public bool Delete { get; init; } = true;

    /// <summary>min.cleanable.dirty.ratio</summary>
    public double MinCleanableDirtyRatio { get; init; } = 0.5;

    /// <summary>min.compaction.lag.ms</summary>
    public long MinCompactionLagMs { get; init; }

    /// <summary>max.compaction.lag.ms</summary>
    public long MaxCompactionLagMs { get; init; } = long.MaxValue;

    /// <summary>delete.retention.ms</summary>
    public long DeleteRetentionMs { get; init; } = 24L * 60 * 60 * 1000;

    /// <summary>compression.type; null for "producer".</summary>
    public CompressionType? Compression { get; init; }

    /// <summary>The level for <see cref="Compression"/>: compression.gzip.level or its equivalent.</summary>
    public int CompressionLevel { get; init; } = Protocol.Records.Compression.Codec.DefaultLevel;

    /// <summary>retention.ms; -1 for no limit.</summary>
    public long RetentionMs { get; init; } = 7L * 24 * 60 * 60 * 1000;

    /// <summary>retention.bytes; -1 for no limit.</summary>
    public long RetentionBytes { get; init; } = -1;

    /// <summary>remote.storage.enable</summary>
    public bool IsTiered { get; init; }

    /// <summary>remote.log.copy.disable</summary>
    public bool IsCopyDisabled { get; init; }

    /// <summary>remote.log.delete.on.disable, on a node with remote storage.</summary>
    public bool DeletesOnDisable { get; init; }

    /// <summary>local.retention.ms; -1 for no limit.</summary>
    public long LocalRetentionMs { get; init; } = -1;

    /// <summary>local.retention.bytes; -1 for no limit.</summary>
    public long LocalRetentionBytes { get; init; } = -1;

    /// <summary>segment.jitter.ms</summary>
    public long SegmentJitterMs { get; init; }

    /// <summary>file.delete.delay.ms</summary>
    public long FileDeleteDelayMs { get; init; } = 60_000;

    /// <summary>flush.messages</summary>
    public long FlushMessages { get; init; } = long.MaxValue;

    /// <summary>flush.ms</summary>
    public long FlushMs { get; init; } = long.MaxValue;

    /// <summary>log.flush.relaxed: acks=all does not wait for stable storage.</summary>
    public bool IsRelaxed { get; init; }

    /// <summary>
    /// Start a background flush after this many appended bytes, so that the page cache can evict them.
    /// </summary>
    public long WriteBehindBytes { get; init; } = long.MaxValue;

    /// <summary>log.flush.max.pending.bytes: it bounds dirty pages, and what recovery has to read.</summary>
    public long MaxPendingBytes { get; init; } = long.MaxValue;

    /// <summary>encryption.enable</summary>
    public bool Encrypts { get; init; }

    /// <summary>The node's cipher; null if it has no master key.</summary>
    public BatchCipher? Cipher { get; init; }

    /// <summary>confluent.key.schema.validation and its siblings; null if they are off.</summary>
    public SchemaRules? Schemas { get; init; }

    /// <summary>The topic's erasures by partition; null if it has none.</summary>
    public IReadOnlyDictionary<int, Erasure>? Erasures { get; init; }

    /// <summary>Null unless the topic has been the copy of another cluster's.</summary>
    public LinkEntry? Link { get; init; }

    /// <summary>Whether only Millrace reads the log, so that it drops old records sooner than its settings say.
    /// </summary>
    public bool StaysSmall { get; init; }

    /// <summary>preallocate</summary>
    public bool Preallocate { get; init; }

    /// <summary>
    /// Whether zeros are written ahead of appends. Off if disk space is reserved, because truncating the zeros would
    /// release the reservation too.
    /// </summary>
    public bool WritesZerosAhead { get; init; } = true;

    /// <summary>producer.id.expiration.ms</summary>
    public long ProducerIdExpirationMs { get; init; } = 24L * 60 * 60 * 1000;

    /// <summary>
    /// The maximum decompressed size of a batch during validation: max.decompressed.message.bytes, capped at what valid
    /// batches need, since a small batch can expand to gigabytes.
    /// </summary>
    public int MaxDecompressedBytes { get; init; } = 16 * 1024 * 1024;
}
