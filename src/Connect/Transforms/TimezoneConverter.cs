using Millrace.Connect.Config;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Transforms;

/// <summary>
/// Debezium's TimezoneConverter: zoned times get the zone's offset; timestamps without a zone are taken as that zone's
/// wall clock. What .NET's calendar cannot hold (infinity, years before 1 and after 9999) stays as it is.
/// </summary>
internal sealed class TimezoneConverter : ITransform
{
    private readonly TimeZoneInfo _zone;
    private readonly TimeFieldRules _rules;

    public TimezoneConverter(TransformOptions options)
    {
        _zone = JavaZones.Find(options.Required("converted.timezone"))
            ?? throw options.Wrong("converted.timezone", "must be like Europe/Prague or +02:00; is tzdata installed?");
        _rules = new TimeFieldRules(options);
    }

    public ConnectRecord Apply(ConnectRecord record)
    {
        if (record.Value.Struct is not { } value)
            return record;
        var table = record.Envelope?.Child("source")?["table"].Text;
        var converted = record.Envelope is null ? Row(value, record.Topic, table)
            : new Struct(value.Schema, [.. value.Values.Select((inner, i) => inner.Struct is { } row
                && value.Schema.Fields![i].Name is "before" or "after" && inner.Struct is { } changed
                    ? Value.Of(Row(changed, record.Topic, table)) : inner)]);
        return record with { Value = Value.Of(converted) };
    }

    public ConnectRecord Locate(ConnectRecord row) => row;

    private Struct Row(Struct row, string topic, string? table) => new(row.Schema, [.. row.Values.Select((value, i) =>
        _rules.Include(row.Schema.Fields![i].Name, topic, table)
            ? Converted(row.Schema.Fields[i].Schema.Logical, value) : value)]);

    private Value Converted(DataType type, Value value) => (type.Kind, value.Kind) switch
    {
        (LogicalKind.Timestamp, DataKind.Integer) => Local(value.AsInt64, type.NanosPerUnit),
        (LogicalKind.ZonedTimestamp or LogicalKind.ZonedTime, DataKind.String) => Zoned(value),
        _ => value,
    };

    private Value Local(long units, long nanosPerUnit)
    {
        var ticks = (Int128)units * nanosPerUnit / TimeSpan.NanosecondsPerTick + DateTime.UnixEpoch.Ticks;
        if (ticks < 0 || ticks > DateTime.MaxValue.Ticks)
            return Value.Of(units);
        var offset = _zone.GetUtcOffset(new DateTime((long)ticks, DateTimeKind.Unspecified)).Ticks;
        return Value.Of(units - offset * TimeSpan.NanosecondsPerTick / nanosPerUnit);
    }

    /// <summary>A time without a date gets the zone's current offset, as in Debezium.</summary>
    private Value Zoned(Value value)
    {
        if (!Temporal.TryParse(value.Utf8.Span, out var time) || time.OffsetSeconds is null)
            return value;
        var utc = time.ToUtc();
        if (!time.HasDate ? time.Seconds >= Temporal.SecondsPerDay
            : utc.Seconds < DateTimeOffset.MinValue.ToUnixTimeSeconds()
                || utc.Seconds > DateTimeOffset.MaxValue.ToUnixTimeSeconds())
            return value;
        var at = time.HasDate ? DateTimeOffset.FromUnixTimeSeconds(utc.Seconds) : DateTimeOffset.UtcNow;
        var offset = (int)_zone.GetUtcOffset(at).TotalSeconds;
        var seconds = time.HasDate ? utc.Seconds + offset
            : (utc.Seconds + offset + Temporal.SecondsPerDay) % Temporal.SecondsPerDay;
        return Value.Of((utc with { Seconds = seconds, OffsetSeconds = offset }).ToString());
    }
}
