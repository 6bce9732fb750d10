using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Schemas.Converters;

/// <summary>Converts dates, times and durations between their units, and from text, without rounding.</summary>
internal static class TimeUnits
{
    public const string Debezium = "io.debezium.time.";

    /// <summary>Returns the value in the target's unit; null if either side is a plain number.</summary>
    /// <exception cref="FormatException">The value is no such time, or has more digits than the target.</exception>
    public static long? Convert(DataType to, DataType from, Value value)
    {
        if (to.NanosPerUnit == 0 || (value.Kind != DataKind.String && from.NanosPerUnit == 0))
            return null;

        // The number that stands for infinity keeps that meaning only in its own unit.
        if (value.Kind != DataKind.String)
            Fit.Require(from, value, to with { HasInfinity = from.NanosPerUnit == to.NanosPerUnit },
                Loss.Rounding | Loss.Truncation);
        var nanos = value.Kind == DataKind.String ? Parse(to.Kind, value) : (Int128)value.AsInt64 * from.NanosPerUnit;
        var (units, rest) = Int128.DivRem(nanos, to.NanosPerUnit);
        return rest == 0 ? checked((long)units)
            : throw new FormatException("the time has more digits than its schema's unit");
    }

    /// <summary>Reads ISO 8601, or Protobuf's form of a duration.</summary>
    private static Int128 Parse(LogicalKind kind, Value text)
    {
        if (kind == LogicalKind.Duration && text.Text is [.. var digits, 's']
            && ExactNumber.Parse(digits) is var seconds && seconds.HasScale(9))
            return (Int128)seconds.At(9);
        if (kind != LogicalKind.Duration && Temporal.TryParse(text.Utf8.Span, out var time) && time.Infinity == 0
            && (kind != LogicalKind.Time ? time.HasDate
                : time is { Kind: LogicalKind.Time, Seconds: >= 0 and <= Temporal.SecondsPerDay }))
            return time.ToUtc().TotalNanos;
        if (text.Text!.Split('-', 'T', ' ') is [var y, var m, var d, ..]
            && int.TryParse(y, out var year) && int.TryParse(m, out var month) && int.TryParse(d, out var day)
            && Gregorian.TryDayOf(year, month, day) is null)
            throw new FormatException($"{year}-{month}-{day} is not a date");
        throw new FormatException("the value is neither a whole number nor a text such as " + kind switch
        {
            LogicalKind.Time => "13:05:00.250",
            LogicalKind.Duration => "1.5s",
            LogicalKind.Date => "2026-01-31",
            _ => "2026-01-31T12:00:00Z",
        });
    }
}
