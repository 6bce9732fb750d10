using Millrace.Base.Config;
using static Millrace.Base.Config.ConfigRule;

namespace Millrace.Connect.Objects.Layout;

/// <summary>The properties that Confluent's storage sinks share.</summary>
internal static class ObjectProperties
{
    private static readonly ConfigRule RelativePath = new("must be a relative path without . and .. as parts",
        text => !text.Any(char.IsControl) && !text.Split('/', '\\').Any(part => part is "." or ".."));

    private static readonly ConfigRule Format = Among("JsonFormat", "AvroFormat", "ParquetFormat", "ByteArrayFormat");

    private static readonly SettingList All = new();

    // Formats
    public static readonly StringSetting FormatClass = new(All, "format.class", "JsonFormat",
        "The format of the objects.", Format);
    public static readonly StringSetting Compression = new(All, "compression.type", "none",
        "The compression of JSON and bytes.", Among("none", "gzip"));
    public static readonly StringSetting JsonDecimalFormat = new(All, "json.decimal.format", "BASE64",
        "NUMERIC writes decimals as numbers, and dates and times in ISO 8601.", Among("BASE64", "NUMERIC"));
    public static readonly StringSetting AvroCodec = new(All, "avro.codec", "null",
        "The compression of Avro.", Among("null", "deflate"));
    public static readonly StringSetting ParquetCodec = new(All, "parquet.codec", "snappy",
        "The compression of Parquet.", Among("none", "snappy", "gzip", "zstd", "brotli"));
    public static readonly StringSetting BehaviorOnNullValues = new(All, "behavior.on.null.values", "ignore",
        "What a tombstone does; write stores its key.", Among("ignore", "fail", "write"));
    public static readonly BoolSetting StoreKafkaKeys = new(All, "store.kafka.keys", false,
        "Writes the keys to an object beside the values.");
    public static readonly BoolSetting StoreKafkaHeaders = new(All, "store.kafka.headers", false,
        "Writes the headers to an object beside the values.");
    public static readonly StringSetting KeysFormatClass = new(All, "keys.format.class", "JsonFormat",
        "The format of keys, if they are stored.", Format);
    public static readonly StringSetting HeadersFormatClass = new(All, "headers.format.class", "JsonFormat",
        "The format of stored headers.", Format);

    // Directories and names
    public static readonly StringSetting TopicsDir = new(All, "topics.dir", "topics",
        "The prefix of all objects.", RelativePath);
    public static readonly StringSetting PartitionerClass = new(All, "partitioner.class", "DefaultPartitioner",
        "What divides a topic into directories.",
        Among("DefaultPartitioner", "FieldPartitioner", "TimeBasedPartitioner", "DailyPartitioner",
            "HourlyPartitioner"));
    public static readonly ListSetting PartitionFieldName = new(All, "partition.field.name", "",
        "The fields of FieldPartitioner.");
    public static readonly StringSetting PathFormat = new(All, "path.format", "",
        "The directories of TimeBasedPartitioner, as 'day'=YYYY-MM-dd.");
    public static readonly LongSetting PartitionDurationMs = new(All, "partition.duration.ms", -1,
        "The time that one directory of it covers.");
    public static readonly StringSetting Timezone = new(All, "timezone", "UTC",
        "The time zone of directories, such as Europe/Berlin.");
    public static readonly StringSetting TimestampExtractor = new(All, "timestamp.extractor", "Wallclock",
        "Where a record's time comes from.", Among("Wallclock", "Record", "RecordField"));
    public static readonly StringSetting TimestampField = new(All, "timestamp.field", "timestamp",
        "The field of RecordField.");
    public static readonly StringSetting DirectoryDelim = new(All, "directory.delim", "/",
        "What separates directories.", Among("/"));
    public static readonly StringSetting FileDelim = new(All, "file.delim", "+",
        "What separates topic, partition and offset in a name.", Among("+", "-", "_", "#", "="));
    public static readonly IntSetting FilenameOffsetZeroPadWidth = new(All, "filename.offset.zero.pad.width", 10,
        "Digits of the offset in a name.", Between(0, 40));
    public static readonly StringSetting TombstoneEncodedPartition = new(All, "tombstone.encoded.partition",
        "tombstone", "The directory of tombstones.", RelativePath);

    // When objects end
    public static readonly IntSetting FlushSize = new(All, "flush.size", 100_000,
        "Records of a partition that are uploaded together.", AtLeast(1));
    public static readonly LongSetting RotateScheduleIntervalMs = new(All, "rotate.schedule.interval.ms", 60_000,
        "The longest time that a record waits for its upload; -1 for no limit.", AtLeast(-1));
    public static readonly LongSetting RotateIntervalMs = new(All, "rotate.interval.ms", -1,
        "The span of record times after which objects end; -1 for no limit.", AtLeast(-1));
    public static readonly IntSetting MaxBufferBytes = new(All, "max.buffer.bytes", 33_554_432,
        "Bytes of records that a task buffers before it uploads them.", Between(1024, 256 << 20));

    /// <param name="compression">The store's variant of <see cref="Compression"/>, which has a name of its own.</param>
    public static IEnumerable<ConfigDefinition> With(StringSetting compression) =>
        All.Select(property => property == Compression ? compression : property);
}
