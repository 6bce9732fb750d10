using System.Globalization;
using Millrace.Client;
using Millrace.Connect.Config;
using Millrace.Connect.Objects.Columns;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Objects.Layout;

/// <summary>Names objects as Confluent's sinks do: topics.dir/TOPIC/DIRECTORY/TOPIC+PARTITION+OFFSET.</summary>
internal sealed class Partitioner
{
    private const string Daily = "'year'=YYYY/'month'=MM/'day'=dd";
    private const int MaxPartLength = 255;
    private const int MaxKeyLength = 980; // the stores allow 1,024 bytes, with the suffix

    /// <summary>A directory needs no fraction of a second, and timestamp.field may count milliseconds.</summary>
    private static readonly Cells Times = new(Loss.Rounding | Loss.Guess);
    private readonly ConnectorConfig _config;
    private readonly IReadOnlyList<string> _fields = [];
    private readonly JavaDateFormat? _format;
    private readonly TimeZoneInfo _zone;
    private readonly long _duration = 1;
    private readonly string _extractor;
    private (long Period, string Directory) _last = (long.MinValue, "");

    /// <exception cref="ConfigException">The partitioner lacks a property, or has a wrong one.</exception>
    public Partitioner(ConnectorConfig config)
    {
        (_config, _extractor) = (config, config[ObjectProperties.TimestampExtractor]);
        Root = string.Concat(
            config[ObjectProperties.TopicsDir].Split('/', StringSplitOptions.RemoveEmptyEntries).Select(part =>
                part + '/'));
        var (kind, zone) = (config[ObjectProperties.PartitionerClass], config[ObjectProperties.Timezone]);
        _zone = zone == "UTC" ? TimeZoneInfo.Utc : RegionZones.Find(zone)
            ?? throw new ConfigException(ObjectProperties.Timezone, zone,
                "is not in this machine's time zone database (tzdata)");
        if (kind == "FieldPartitioner" && (_fields = config[ObjectProperties.PartitionFieldName]).Count == 0)
            throw new ConfigException(ObjectProperties.PartitionFieldName, null, "is required by FieldPartitioner");
        if (kind is "FieldPartitioner" or "DefaultPartitioner")
            return;
        (var pattern, _duration) = kind switch
        {
            "DailyPartitioner" => (Daily, 86_400_000),
            "HourlyPartitioner" => (Daily + "/'hour'=HH", 3_600_000),
            _ => (config[ObjectProperties.PathFormat], config[ObjectProperties.PartitionDurationMs]),
        };
        _format = _duration > 0 ? FormatOf(pattern)
            : throw new ConfigException(ObjectProperties.PartitionDurationMs, null,
                "must be above 0 for TimeBasedPartitioner");
    }

    /// <summary>The prefix of all objects: empty, or with a slash at its end.</summary>
    public string Root { get; }

    /// <summary>Percent-encodes text, as Hive does, so that it is one part of a path and nothing else.</summary>
    public static string Escape(string text) =>
        Uri.EscapeDataString(text) is var escaped && escaped.EndsWith('.') ? escaped[..^1] + "%2E" : escaped;

    /// <summary>Whether two readings of the clock put a record into different directories.</summary>
    public bool Separates(long clock, long later) =>
        _format is not null && _extractor == "Wallclock" && PeriodOf(clock) != PeriodOf(later);

    /// <summary>A record's time in milliseconds. A truncate has no fields, so its timestamp counts.</summary>
    public long TimeOf(SinkRecord record, long clock)
    {
        if (_extractor != "RecordField")
            return _extractor == "Record" ? record.Timestamp : clock;
        var name = _config[ObjectProperties.TimestampField];
        return record.Find(name) is { Value.IsNull: false } field
            ? MillisecondsOf(name, field.Schema, field.Value)
            : record.Kind != ChangeKind.Upsert ? record.Timestamp
            : throw new FieldException(name, "timestamp.field is missing or null");
    }

    /// <summary>The directory below the topic's; null for that of the record's partition.</summary>
    /// <exception cref="FieldException">The record lacks a field that the directory is named after.</exception>
    public string? DirectoryOf(SinkRecord record, long clock)
    {
        if (record.IsTombstone)
            return _config[ObjectProperties.TombstoneEncodedPartition].Trim('/');
        if (_format is null)
            return _fields.Count == 0 ? null : FieldDirectory(record);
        var period = PeriodOf(TimeOf(record, clock));
        if (period != _last.Period)
            _last = (period, _format.Format(period).Trim('/'));
        return _last.Directory;
    }

    /// <summary>
    /// The key, without a suffix, of an object that begins with a record. The name has the topic that was read, so that
    /// topics which a transform merges do not overwrite each other.
    /// </summary>
    public string KeyOf(SinkRecord first, string? directory, string? mark)
    {
        var (id, delimiter) = (first.Partition, _config[ObjectProperties.FileDelim]);
        var offset = first.Offset.ToString(CultureInfo.InvariantCulture)
            .PadLeft(_config[ObjectProperties.FilenameOffsetZeroPadWidth], '0');
        var key = $"{Root}{Escape(first.Topic)}/{directory ?? $"partition={id.Partition}"}/"
            + string.Join(delimiter, id.Topic, id.Partition, offset) + (mark is null ? "" : delimiter + mark);
        return key.Length <= MaxKeyLength ? key
            : throw new FieldException(null, $"the object's name would have more than {MaxKeyLength} characters");
    }

    /// <summary>Readers of a lake skip directories that begin with an underscore.</summary>
    public string StateKeyOf(TopicPartition id, string? connector = null) =>
        $"{Root}_millrace/{Escape(connector ?? _config.Name)}/{id.Topic}+{id.Partition}";

    /// <summary>The key of <see cref="TopicWriters"/>. It does not end in the suffix, which readers look for.</summary>
    public string WritersKeyOf(string topic, string suffix) => $"{Root}_millrace/{topic}+{suffix}+writers";

    /// <summary>Text of digits counts milliseconds, as in Confluent's sinks, even if it looks like a date.</summary>
    private static long MillisecondsOf(string name, Schema schema, Value value)
    {
        var isText = schema.Type == "string" && value.Kind == DataKind.String;
        return isText && long.TryParse(
            value.Utf8.Span, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var milliseconds)
            ? milliseconds : Gregorian.Floor(Times.Of(new(name, ColumnTypes.TimestampTz), schema, value).AsInt64, 1000);
    }

    /// <summary>
    /// Joda's Y is the year, which is y in Java's own patterns. Their weeks differ, so those are refused.
    /// </summary>
    private static JavaDateFormat FormatOf(string pattern)
    {
        var parts = pattern.Split('\'').Select((part, i) => i % 2 == 0 ? part.Replace('Y', 'y') : part).ToList();
        if (parts.Count % 2 == 1
            && parts.Where((_, i) => i % 2 == 0).All(p => p.All(c => !char.IsAsciiLetter(c) || "yMdDEHms".Contains(c)))
            && new JavaDateFormat(string.Join('\'', parts)) is var format && !pattern.Any(char.IsControl)
            && !format.Format(0).Trim('/').Split('/', '\\').Any(part => part is "" or "." or ".."))
            return format;
        throw new ConfigException(ObjectProperties.PathFormat, pattern,
            "must be a relative path with the letters Y, M, d, D, E, H, "
            + $"m and s, and other text in quotes, such as {Daily}");
    }

    private string FieldDirectory(SinkRecord record) => string.Join('/', _fields.Select(name =>
    {
        var (schema, value) = record.Find(name) ?? (record.Kind != ChangeKind.Upsert ? default
            : throw new FieldException(name, "the record lacks this field of partition.field.name"));
        if (value.IsUnchanged)
            throw new FieldException(name, "the record lacks this unchanged TOAST value, which names its directory. "
                + "Set REPLICA IDENTITY FULL on the source table");
        var part = $"{Escape(name)}={Escape(Logical.Text(schema, value) ?? "__HIVE_DEFAULT_PARTITION__")}";
        return part.Length <= MaxPartLength ? part
            : throw new FieldException(name, $"the directory's name would have more than {MaxPartLength} characters");
    }));

    /// <summary>The start of the period, as local time.</summary>
    private long PeriodOf(long time)
    {
        if (time is < -62_135_596_800_000 or > 253_402_300_799_999)
            throw new FieldException(null, "the record's time is not between the years 1 and 9999");
        var offset = _zone.GetUtcOffset(DateTimeOffset.FromUnixTimeMilliseconds(time));
        return Gregorian.Floor(time + (long)offset.TotalMilliseconds, _duration) * _duration;
    }
}
