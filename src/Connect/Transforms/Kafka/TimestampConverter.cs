using System.Globalization;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Transforms.Kafka;

/// <summary>Kafka Connect's TimestampConverter: between text, Unix time and Connect's Date, Time and Timestamp.
/// </summary>
internal sealed class TimestampConverter : PartTransform
{
    private const long Day = LogicalTypes.DayMs;
    private readonly string? _field;
    private readonly string _target;
    private readonly JavaDateFormat? _format;

    /// <summary>A Unix time is milliseconds * <see cref="_units"/> / <see cref="_ms"/>.</summary>
    private readonly long _units;
    private readonly long _ms;

    public TimestampConverter(TransformOptions options) : base(options)
    {
        _field = options.Optional("field");
        options.Required("target.type");
        _target = options.Choice("target.type", "unix", "string", "unix", "Date", "Time", "Timestamp");
        _format = options.Optional("format") is null ? null : options.DateFormat("format", "");
        if (_target == "string" && _format is null)
            options.Refuse("format", "is required with target.type=string");
        (_units, _ms) = options.Choice(
            "unix.precision", "milliseconds", "seconds", "milliseconds", "microseconds", "nanoseconds") switch
        {
            "seconds" => (1, 1000),
            "microseconds" => (1000, 1),
            "nanoseconds" => (1_000_000, 1),
            _ => (1, 1),
        };
    }

    protected override (Schema?, Value) Change(ConnectRecord record, Schema? schema, Value value)
    {
        if ((schema ?? value.Struct?.Schema) is not { } known)
            return (schema, value);
        if (_field is null)
            return (Schemas.Get(known, "", Target), Converted(record, known, value));
        var row = value.IsNull ? null : StructOf(record, value);
        var converted = Schemas.Get(known, "", s => s with
        {
            Fields = s.Fields?.Select(f => f.Name == _field ? f with { Schema = Target(f.Schema) } : f).ToList(),
        });
        return row is null ? (converted, value) : Made(converted, Read(row).Zip(row.Schema.Fields!,
            (item, field) => field.Name == _field ? Converted(record, field.Schema, item) : item));
    }

    private Schema Target(Schema source) => _target switch
    {
        "string" => Schema.String,
        "unix" => Schema.Int64,
        "Date" => Schema.Int32.Named(LogicalTypes.Date),
        "Time" => Schema.Int32.Named(LogicalTypes.Time),
        _ => Schema.Int64.Named(LogicalTypes.Timestamp),
    } with
    { Optional = source.Optional };

    private Value Converted(ConnectRecord record, Schema schema, Value value)
    {
        if (value.IsNull || value.IsUnchanged)
            return value;
        var ms = Milliseconds(record, schema, value);
        var ofDay = (ms % Day + Day) % Day;
        return _target switch
        {
            "string" => Value.Of(_format!.Format(ms)),
            "unix" => Value.Of(long.CreateSaturating((Int128)ms * _units / _ms)),
            "Date" => Value.Of((ms - ofDay) / Day),
            "Time" => Value.Of(ofDay),
            _ => Value.Of(ms),
        };
    }

    private long Milliseconds(ConnectRecord record, Schema schema, Value value)
    {
        var what = _field ?? (IsKey ? "its key" : "its value");
        if (LogicalTypes.Milliseconds(schema, value) is { } ms)
            return ms;
        if (_target != "unix" && schema is { Type: "int64", Logical: { NanosPerUnit: > 0 and var unit } type })
        {
            if (unit * _units != 1_000_000 * _ms)
                throw Failure(record, $"{what} ({schema.Name}) has another unit than unix.precision", "set that to "
                    + unit switch { 1 => "nanoseconds", 1000 => "microseconds", _ => "milliseconds" });
            if (type.ReadTemporal(value).Infinity != 0)
                throw Failure(record, $"{what} is infinite, which {_target} cannot say", "filter such rows out");
        }
        return schema.Type switch
        {
            "int64" => long.CreateSaturating(Int128.Parse(value.Text!, CultureInfo.InvariantCulture) * _ms / _units),
            "string" => _format?.Parse(value.Text!) ?? throw Failure(record,
                $"{what} is text that does not match format", "set format to the pattern of that text"),
            _ => throw Failure(record, $"{what} ({schema.Name ?? schema.Type}) is not a kind of timestamp",
                "set time.precision.mode=connect, so that dates and times have Connect's types"),
        };
    }
}
