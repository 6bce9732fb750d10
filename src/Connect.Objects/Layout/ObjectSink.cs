using Millrace.Connect.Config;
using Millrace.Connect.Objects.Stores;
using Millrace.Connect.Sinks;
using Millrace.Protocol.Config;
using Millrace.Schemas.Converters;
using static Millrace.Protocol.Config.ConfigRule;

namespace Millrace.Connect.Objects.Layout;

/// <summary>What the sinks for buckets and directories share: the properties of Confluent's storage sinks.</summary>
/// <param name="compression">The name of the store's property for compression.</param>
public abstract class ObjectSink(string compression) : ISink
{
    private protected static readonly ConfigRule Url = new("must be an http or https URL without a user or a query",
        text => text.Length == 0 || (Uri.TryCreate(text, UriKind.Absolute, out var url)
            && url is { Scheme: "http" or "https", UserInfo: "", Query: "" }));

    private static readonly ConfigRule RelativePath = new("must be a relative path without . and .. as parts",
        text => !text.Any(char.IsControl) && !text.Split('/', '\\').Any(part => part is "." or ".."));

    private static readonly ConfigRule Format = Among("JsonFormat", "AvroFormat", "ParquetFormat", "ByteArrayFormat");

    public IEnumerable<ConfigDefinition> Properties => [.. StoreProperties, .. Formats(), .. Paths(), .. Rotation()];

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

    private protected abstract IEnumerable<ConfigDefinition> StoreProperties { get; }

    /// <summary>Each of Confluent's sinks has the same classes in a package of its own.</summary>
    public IReadOnlyDictionary<string, string> Translate(IReadOnlyDictionary<string, string> given, ConfigReport report)
    {
        var properties = given.ToDictionary(p => p.Key, p => p.Value.Trim() is var name
            && p.Key is "format.class" or "partitioner.class" or "keys.format.class" or "headers.format.class"
            && name.StartsWith("io.confluent.connect.", StringComparison.Ordinal) ? name.Split('.')[^1] : p.Value);
        if (properties.GetValueOrDefault("avro.codec") is "snappy" or "bzip2")
        {
            properties["avro.codec"] = "deflate";
            report.Warn("avro.codec", "deflate is used in its place");
        }
        if (properties.GetValueOrDefault("timezone") is "")
            properties.Remove("timezone");
        return properties;
    }

    public void Check(ConnectorConfig config, ConfigReport report)
    {
        report.Check(() => _ = new Partitioner(config));
        report.Check(() => CheckStore(config));
        var (format, partitioner) = (config.String("format.class"), config.String("partitioner.class"));
        Applies(format is "JsonFormat" or "ByteArrayFormat", format, compression);
        Applies(format == "JsonFormat", format, "json.decimal.format");
        Applies(format == "AvroFormat", format, "avro.codec");
        Applies(format == "ParquetFormat", format, "parquet.codec");
        Applies(partitioner == "FieldPartitioner", partitioner, "partition.field.name");
        Applies(partitioner == "TimeBasedPartitioner", partitioner, "path.format", "partition.duration.ms");
        foreach (var part in ((string[])["keys", "headers"]).Where(part => config.Bool($"store.kafka.{part}")))
        {
            var key = $"{part}.format.class";
            if (config.String(key) != "JsonFormat")
                report.Add(key, config.String(key), $"is not supported; {part} are stored only with JsonFormat");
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

    /// <summary>Partitioners also look for their fields in a key that is a struct.</summary>
    public bool UsesKeys(ConnectorConfig config) =>
        config.Bool("store.kafka.keys") || config.String("behavior.on.null.values") == "write"
        || (ConverterPlugins.Named(config.String("key.converter"))?.Class != ConverterPlugins.String
            && (config.String("partitioner.class") == "FieldPartitioner"
                || config.String("timestamp.extractor") == "RecordField"));

    public async Task<IReadOnlyList<Finding>> PreflightAsync(ConnectorConfig config, CancellationToken cancellation)
    {
        using var store = await OpenStoreAsync(config, cancellation);
        await store.CheckAsync(new Partitioner(config).Root, cancellation);
        return config.Long("rotate.schedule.interval.ms") > 0 ? [] :
        [
            new Finding("no_rotation_schedule", "the last records of a quiet topic stay in memory until more arrive",
                "set rotate.schedule.interval.ms") { Severity = Severity.Hint },
        ];
    }

    public async Task<ISinkTask> OpenAsync(SinkContext context, CancellationToken cancellation) => new ObjectTask(
        context, new ObjectFormat(context.Config, context.Config.String(compression) == "gzip"),
        await OpenStoreAsync(context.Config, cancellation));

    /// <exception cref="ConfigException">The store's properties do not fit together.</exception>
    private protected abstract void CheckStore(ConnectorConfig config);

    private protected abstract Task<IObjectStore> OpenStoreAsync(
        ConnectorConfig config, CancellationToken cancellation);

    private static IEnumerable<ConfigDefinition> Paths() =>
    [
        new("topics.dir", ConfigType.String, "topics", "The prefix of all objects.", RelativePath),
        new("partitioner.class", ConfigType.String, "DefaultPartitioner", "What divides a topic into directories.",
            Among("DefaultPartitioner", "FieldPartitioner", "TimeBasedPartitioner", "DailyPartitioner",
                "HourlyPartitioner")),
        new("partition.field.name", ConfigType.List, "", "The fields of FieldPartitioner."),
        new("path.format", ConfigType.String, "", "The directories of TimeBasedPartitioner, as 'day'=YYYY-MM-dd."),
        new("partition.duration.ms", ConfigType.Long, "-1", "The time that one directory of it covers."),
        new("timezone", ConfigType.String, "UTC", "The time zone of directories, such as Europe/Berlin."),
        new("timestamp.extractor", ConfigType.String, "Wallclock", "Where a record's time comes from.",
            Among("Wallclock", "Record", "RecordField")),
        new("timestamp.field", ConfigType.String, "timestamp", "The field of RecordField."),
        new("directory.delim", ConfigType.String, "/", "What separates directories.", Among("/")),
        new("file.delim", ConfigType.String, "+", "What separates topic, partition and offset in a name.",
            Among("+", "-", "_", "#", "=")),
        new("filename.offset.zero.pad.width", ConfigType.Int, "10", "Digits of the offset in a name.", Between(0, 40)),
        new("tombstone.encoded.partition", ConfigType.String, "tombstone", "The directory of tombstones.",
            RelativePath),
    ];

    private static IEnumerable<ConfigDefinition> Rotation() =>
    [
        new("flush.size", ConfigType.Int, "100000", "Records of a partition that are uploaded together.", AtLeast(1)),
        new("rotate.schedule.interval.ms", ConfigType.Long, "60000",
            "The longest time that a record waits for its upload; -1 for no limit.", AtLeast(-1)),
        new("rotate.interval.ms", ConfigType.Long, "-1",
            "The span of record times after which objects end; -1 for no limit.", AtLeast(-1)),
        new("max.buffer.bytes", ConfigType.Int, "33554432",
            "Bytes of records that a task buffers before it uploads them.", Between(1024, 256 << 20)),
    ];

    private IEnumerable<ConfigDefinition> Formats() =>
    [
        new("format.class", ConfigType.String, "JsonFormat", "The format of the objects.", Format),
        new(compression, ConfigType.String, "none", "The compression of JSON and bytes.", Among("none", "gzip")),
        new("json.decimal.format", ConfigType.String, "BASE64",
            "NUMERIC writes decimals as numbers, and dates and times in ISO 8601.", Among("BASE64", "NUMERIC")),
        new("avro.codec", ConfigType.String, "null", "The compression of Avro.", Among("null", "deflate")),
        new("parquet.codec", ConfigType.String, "snappy", "The compression of Parquet.",
            Among("none", "snappy", "gzip", "zstd", "brotli")),
        new("behavior.on.null.values", ConfigType.String, "ignore",
            "What a tombstone does; write stores its key.", Among("ignore", "fail", "write")),
        new("store.kafka.keys", ConfigType.Boolean, "false", "Writes the keys to an object beside the values."),
        new("store.kafka.headers", ConfigType.Boolean, "false", "Writes the headers to an object beside the values."),
        new("keys.format.class", ConfigType.String, "JsonFormat", "The format of keys, if they are stored.", Format),
        new("headers.format.class", ConfigType.String, "JsonFormat", "The format of stored headers.", Format),
    ];
}
