using System.Globalization;
using System.Text;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Polling;

/// <summary>
/// Maps one column to the field that Confluent's connector gives it, and its cells to values. A value is exact or
/// refused. Owned by one task.
/// </summary>
internal sealed class ColumnValues
{
    private const string Connect = "org.apache.kafka.connect.data.";
    private const int MaxIntegerDigits = 18;

    /// <summary>The scale that Confluent's connector gives a numeric which has none.</summary>
    private const int UnknownScale = 127;

    private readonly ResultColumn _column;
    private readonly PollingSettings _settings;
    private readonly string _granularity;
    private readonly bool _isJulian;
    private readonly bool _zeroIsNull;
    private readonly Loss _allowed;

    public ColumnValues(ResultColumn column, PollingSettings settings)
    {
        _column = column;
        _settings = settings;
        _granularity = settings.Config[PollingProperties.TimestampGranularity];
        _isJulian = settings.Config[PollingProperties.DateCalendarSystem] == "LEGACY";
        _zeroIsNull = settings.ZeroDatesAreNull
            && column.Type.Kind is LogicalKind.Date or LogicalKind.Timestamp or LogicalKind.ZonedTimestamp;
        Schema = SchemaOf(column.Type) with { Optional = column.AllowsNull || _zeroIsNull };
        var asksForDoubles = Schema.Type == "double" && settings.NumericMapping == "best_fit_eager_double";
        _allowed = asksForDoubles ? Loss.Rounding : settings.Config.AllowedLosses;
    }

    public Schema Schema { get; }

    /// <summary>Whether a date has been written as that of the Julian calendar, which is another day.</summary>
    public bool HasShiftedDate { get; private set; }

    /// <exception cref="FormatException">The text is no finite time of the Gregorian calendar.</exception>
    public static Temporal TimeOf(string text) =>
        Temporal.TryParse(Encoding.UTF8.GetBytes(text), out var time) && time.Infinity == 0 ? time
        : throw new FormatException("it is infinite, before the year 1, or a date that no calendar has");

    /// <exception cref="FormatException">The field cannot hold the value.</exception>
    /// <exception cref="OverflowException">The value is out of the field's range.</exception>
    public Value Of(object cell)
    {
        if (cell is byte[] bytes)
            return Value.OfBytes(bytes);
        if (cell is not string text || (_zeroIsNull && text.StartsWith("0000-0", StringComparison.Ordinal)))
            return Schema.Optional ? default : throw new FormatException("it is NULL in a column that is NOT NULL");
        return _column.Type.Kind switch
        {
            LogicalKind.Boolean => Value.Of(text is "t" or "1"),
            LogicalKind.Integer => Value.Of(long.Parse(text, CultureInfo.InvariantCulture)),
            LogicalKind.Float when _column.Type.Bits == 32 =>
                Value.OfFloat(float.Parse(text, CultureInfo.InvariantCulture)),
            LogicalKind.Float => Value.OfDouble(double.Parse(text, CultureInfo.InvariantCulture)),
            LogicalKind.Decimal => Number(text),
            LogicalKind.Bytes => Value.OfBytes(Convert.FromHexString(text.AsSpan(2))), // PostgreSQL's \x00ff
            LogicalKind.Date => Value.Of(DayOf(TimeOf(text).Days)),
            LogicalKind.Time => TimeOfDay(TimeOf(text)),
            LogicalKind.Timestamp or LogicalKind.ZonedTimestamp => Timestamp(TimeOf(text)),
            _ => Value.Of(text),
        };
    }

    private Schema SchemaOf(DataType type) => type.Kind switch
    {
        LogicalKind.Boolean => Schema.Boolean,
        LogicalKind.Integer => new Schema($"int{type.Bits}"),
        LogicalKind.Float => type.Bits == 32 ? Schema.Float : Schema.Double,
        LogicalKind.Decimal => PrimitiveOf(type) ?? Schema.Bytes.Named(Connect + "Decimal", 1,
            ("scale", $"{type.Scale ?? UnknownScale}"), ("connect.decimal.precision", $"{type.Precision ?? 0}")),
        LogicalKind.Bytes => Schema.Bytes,
        LogicalKind.Date => Schema.Int32.Named(Connect + "Date"),
        LogicalKind.Time => Schema.Int32.Named(Connect + "Time"),
        LogicalKind.Timestamp or LogicalKind.ZonedTimestamp => _granularity switch
        {
            "connect_logical" => Schema.Int64.Named(Connect + "Timestamp"),
            "micros_long" or "nanos_long" => Schema.Int64,
            _ => Schema.String,
        },
        _ => Schema.String,
    };

    /// <summary>The type that numeric.mapping gives a numeric; null if it stays a decimal.</summary>
    private Schema? PrimitiveOf(DataType type)
    {
        if (_settings.IsMySql || type is not { Precision: { } precision, Scale: { } scale })
            return null;
        var digits = precision - Math.Min(scale, 0);
        var integer = digits > MaxIntegerDigits ? null
            : digits > 9 ? Schema.Int64 : digits > 4 ? Schema.Int32 : digits > 2 ? Schema.Int16 : Schema.Int8;
        return _settings.NumericMapping switch
        {
            "precision_only" when scale == 0 => integer,
            "best_fit" or "best_fit_eager_double" when scale <= 0 => integer,
            "best_fit" when precision <= MaxIntegerDigits => Schema.Double,
            "best_fit_eager_double" => Schema.Double,
            _ => null,
        };
    }

    private Value Number(string text)
    {
        var target = Schema.Logical;
        if (target.Kind == LogicalKind.Float)
        {
            Fit.Require(_column.Type, Value.Of(text), target, _allowed);
            return Value.OfDouble(double.Parse(text, CultureInfo.InvariantCulture));
        }
        var (number, scale) = (ExactNumber.Parse(text), target.Scale ?? 0);
        RequireExact(number.HasScale(scale));
        return target.Kind == LogicalKind.Integer ? Value.Of((long)number.At(0))
            : Value.OfBytes(number.At(scale).ToByteArray(isBigEndian: true));
    }

    private Value TimeOfDay(Temporal time)
    {
        var millis = (time.Seconds - _settings.Zone.OffsetAt(0)) * 1000 + Millis(time);
        return millis is >= 0 and <= Temporal.SecondsPerDay * 1000 ? Value.Of(millis)
            : throw new FormatException("it is outside of one day in UTC");
    }

    private Value Timestamp(Temporal time)
    {
        var isLocal = _column.Type.Kind == LogicalKind.Timestamp;
        var instant = !isLocal ? time.ToUtc().Seconds
            : _isJulian ? _settings.Zone.InstantOf(time.Seconds) : _settings.Zone.EarlierInstantOf(time.Seconds);
        var shift = (DayOf(time.Days) - time.Days) * Temporal.SecondsPerDay;
        var exact = new Temporal(LogicalKind.Timestamp, instant + shift, time.Nanos, null);
        return _granularity switch
        {
            "connect_logical" => Value.Of(exact.Seconds * 1000 + Millis(exact)),
            "micros_long" => Value.Of(exact.Micros),
            "micros_string" => Value.Of(exact.Micros.ToString(CultureInfo.InvariantCulture)),
            "nanos_long" => Value.Of(checked((long)exact.TotalNanos)),
            "nanos_string" => Value.Of(exact.TotalNanos.ToString(CultureInfo.InvariantCulture)),
            "micros_iso_datetime_string" => Value.Of($"{LocalSecond()}.{exact.Nanos / 1000:D6}"),
            _ => Value.Of($"{LocalSecond()}.{exact.Nanos:D9}"),
        };

        Temporal LocalSecond() => exact with { Seconds = exact.Seconds + _settings.Zone.OffsetAt(instant), Nanos = 0 };
    }

    private long DayOf(long days)
    {
        if (!_isJulian || days >= 0)
            return days;
        var (year, month, day) = Gregorian.DateOf(days);
        var counted = JavaCalendar.DayOf(year, month, day);
        HasShiftedDate |= counted != days;
        return counted;
    }

    private int Millis(Temporal time)
    {
        RequireExact(time.Nanos % 1_000_000 == 0);
        return time.Nanos / 1_000_000;
    }

    private void RequireExact(bool isExact)
    {
        if (!isExact && !_allowed.HasFlag(Loss.Rounding))
            throw new ConversionException(_column.Type, Schema.Logical, Loss.Rounding);
    }
}
