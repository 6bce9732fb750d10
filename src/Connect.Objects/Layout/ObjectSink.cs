using Millrace.Base.Config;
using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using Millrace.ObjectStores;
using Millrace.Schemas.Converters;

namespace Millrace.Connect.Objects.Layout;

/// <summary>What the sinks for buckets and directories share: the properties of Confluent's storage sinks.</summary>
/// <param name="compression">The name of the store's property for compression.</param>
public abstract class ObjectSink(string compression) : ISink
{
    private readonly StringSetting _compression = ObjectProperties.Compression with { Name = compression };

    public IEnumerable<ConfigDefinition> Properties => [.. StoreProperties, .. ObjectProperties.With(_compression)];

    public OriginalProperties Original => OriginalProperties.None
        .Harmless("connector.class chooses the store", "storage.class")
        .Harmless("each schema gets objects of its own", "schema.compatibility")
        .Harmless("store.url selects path-style access", "s3.path.style.access")
        .Harmless("new topics are always found", "refresh.topics.enabled")
        .Harmless("paths are in English", "locale")
        .Harmless("max.buffer.bytes limits the size of an upload", "s3.part.size", "gcs.part.size", "azblob.block.size",
            "s3.elastic.buffer.enable", "s3.elastic.buffer.init.capacity", "partitioner.max.open.files")
        .Harmless("errors.retry.* controls retries", "s3.part.retries", "gcs.part.retries", "retry.backoff.ms",
            "s3.retry.backoff.ms", "gcs.retry.backoff.ms", "azblob.retry.*")
        .Harmless("a state object fences earlier tasks", "enable.conditional.writes", "max.files.scan.limit")
        .Harmless("s3.checksums.enabled protects uploads", "s3.send.digest")
        .Harmless("tombstones that are ignored are no dead letters", "report.null.values.to.dlq")
        .Harmless("all objects of a partition end together", "rotate.file.on.partition.change")
        .Harmless("it is not needed here", "s3.compression.level", "s3.path.style.access.enabled", "s3.wan.mode",
            "s3.http.send.expect.continue", "schemas.cache.config", "schema.cache.size", "schema.generator.class",
            "connect.meta.data", "enhanced.avro.schema.support", "allow.optional.map.keys", "shutdown.timeout.ms",
            "max.write.duration.ms", "s3.object.tagging.key.value.pairs", "s3.object.behavior.on.tagging.error")
        .Unsupported("objects get no tags", "s3.object.tagging=false")
        .Unsupported("use s3.ssea.name", "s3.sse.customer.key")
        .Unsupported("set HTTPS_PROXY for the worker", "s3.proxy.url", "s3.proxy.user", "s3.proxy.password")
        .Unsupported("route by schema with a transform", "s3.schema.partition.affix.type=NONE")
        .Unsupported("bytes are lines in objects named .bin", "format.bytearray.extension=.bin",
            "format.bytearray.separator");

    public bool Buffers => true;

    private protected abstract IEnumerable<ConfigDefinition> StoreProperties { get; }

    /// <summary>Each of Confluent's sinks has the same classes in a package of its own.</summary>
    public IReadOnlyDictionary<string, string> Translate(IReadOnlyDictionary<string, string> given, ConfigReport report)
    {
        var properties = given.ToDictionary(p => p.Key, p => p.Value.Trim() is var name
            && p.Key is "format.class" or "partitioner.class" or "keys.format.class" or "headers.format.class"
            && name.StartsWith("io.confluent.connect.", StringComparison.Ordinal) ? name.Split('.')[^1] : p.Value);
        if (properties.GetValueOrDefault(ObjectProperties.AvroCodec) is "snappy" or "bzip2")
        {
            properties["avro.codec"] = "deflate";
            report.Warn(ObjectProperties.AvroCodec, "deflate is used in its place");
        }
        if (properties.GetValueOrDefault(ObjectProperties.Timezone) is "")
            properties.Remove("timezone");
        return properties;
    }

    public void Check(ConnectorConfig config, ConfigReport report)
    {
        report.Check(() => _ = new Partitioner(config));
        report.Check(() => CheckStore(config));
        var (format, partitioner) = (config[ObjectProperties.FormatClass], config[ObjectProperties.PartitionerClass]);
        Applies(format is "JsonFormat" or "ByteArrayFormat", format, _compression);
        Applies(format == "JsonFormat", format, ObjectProperties.JsonDecimalFormat);
        Applies(format == "AvroFormat", format, ObjectProperties.AvroCodec);
        Applies(format == "ParquetFormat", format, ObjectProperties.ParquetCodec);
        Applies(partitioner == "FieldPartitioner", partitioner, ObjectProperties.PartitionFieldName);
        Applies(partitioner == "TimeBasedPartitioner", partitioner, ObjectProperties.PathFormat,
            ObjectProperties.PartitionDurationMs);
        if (config[ObjectProperties.StoreKafkaKeys])
            CheckFormat(ObjectProperties.KeysFormatClass, "keys");
        if (config[ObjectProperties.StoreKafkaHeaders])
            CheckFormat(ObjectProperties.HeadersFormatClass, "headers");

        void CheckFormat(StringSetting key, string part)
        {
            if (config[key] != "JsonFormat")
                report.Add(key, config[key], $"is not supported; {part} are stored only with JsonFormat");
            else if (!config.Given.ContainsKey(key))
                report.Warn(key, "it is JsonFormat if it is not given, and AvroFormat in Confluent's sinks");
        }

        void Applies(bool applies, string choice, params string[] keys)
        {
            foreach (var key in keys.Where(key => !applies && config.Given.ContainsKey(key)))
                report.Warn(key, $"it does not apply to {choice}");
        }
    }

    public abstract IEnumerable<string> Hosts(ConnectorConfig config);

    public bool IsKeyed(ConnectorConfig config) => false;

    /// <summary>Lines are written at once, but the cells of Avro and Parquet wait until their object ends.</summary>
    public bool KeepsRecords(ConnectorConfig config) => new ObjectFormat(config, isGzip: false).HasColumns;

    /// <summary>Partitioners also look for their fields in a key that is a struct.</summary>
    public bool UsesKeys(ConnectorConfig config) =>
        config[ObjectProperties.StoreKafkaKeys] || config[ObjectProperties.BehaviorOnNullValues] == "write"
        || (ConverterPlugins.Named(config[SinkProperties.KeyConverter])?.Class != ConverterPlugins.String
            && (config[ObjectProperties.PartitionerClass] == "FieldPartitioner"
                || config[ObjectProperties.TimestampExtractor] == "RecordField"));

    public async Task<IReadOnlyList<Finding>> PreflightAsync(ConnectorConfig config, CancellationToken cancellation)
    {
        using var store = await OpenStoreAsync(config, cancellation);
        var root = new Partitioner(config).Root;
        await store.CheckAsync(root, cancellation);
        if (MayLackConditions(config))
            await ConditionProbe.RunAsync(store, root, cancellation);
        return config[ObjectProperties.RotateScheduleIntervalMs] > 0 ? [] :
        [
            new Finding("no_rotation_schedule", "the last records of a quiet topic stay in memory until more arrive",
                "set rotate.schedule.interval.ms") { Severity = Severity.Hint },
        ];
    }

    public async Task<ISinkTask> OpenAsync(SinkContext context, CancellationToken cancellation) => new ObjectTask(
        context, new ObjectFormat(context.Config, context.Config[_compression] == "gzip"),
        await OpenStoreAsync(context.Config, cancellation));

    /// <summary>Whether the store is an unknown product, whose conditional writes the preflight tries.</summary>
    private protected virtual bool MayLackConditions(ConnectorConfig config) => false;

    /// <exception cref="ConfigException">The store's properties do not fit together.</exception>
    private protected abstract void CheckStore(ConnectorConfig config);

    private protected abstract Task<IObjectStore> OpenStoreAsync(
        ConnectorConfig config, CancellationToken cancellation);
}
