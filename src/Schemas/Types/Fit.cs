using System.Globalization;
using System.Numerics;
using Millrace.Schemas.Data;

namespace Millrace.Schemas.Types;

/// <summary>
/// Decides whether a target's type holds a scalar value exactly. A time without an offset counts as UTC. A fraction
/// fits a float if it can be printed with the same digits again, as 0.1 can.
/// </summary>
public static class Fit
{
    /// <summary>No double has more significant digits.</summary>
    private const int MaxDoubleDigits = 767;

    /// <summary>Each number of this many digits survives in a double.</summary>
    private const int SafeDoubleDigits = 15;

    /// <exception cref="ConversionException">The value needs a loss that is not allowed.</exception>
    public static void Require(DataType from, Value value, DataType to, Loss allowed = Loss.None, string? field = null)
    {
        if ((Check(from, value, to) & ~allowed) is var refused and not Loss.None)
            throw new ConversionException(from, to, refused, field);
    }

    /// <summary>Returns what storing the value would change. Null and unchanged fit every type.</summary>
    public static Loss Check(DataType from, Value value, DataType to)
    {
        if (value.IsNull || value.IsUnchanged)
            return Loss.None;
        if (value.Kind == DataKind.Verbatim)
            return Loss.Mismatch;
        try
        {
            return to.Kind switch
            {
                LogicalKind.String => to.Length is { } length ? OfText(from, value, length, to.IsPadded) : Loss.None,
                LogicalKind.Boolean => OfBoolean(from, value),
                LogicalKind.Bytes => OfBytes(from, value, to),
                LogicalKind.Interval => OfInterval(from, value, to),
                _ when to.IsNumeric => OfNumber(from, value, to),
                _ when to.IsTemporal => OfTemporal(from, value, to),
                _ => Loss.None,
            };
        }
        catch (FormatException)
        {
            return from.Kind == LogicalKind.String && to.IsTemporal ? Loss.Guess : Loss.Mismatch;
        }
        catch (OverflowException)
        {
            return Loss.Overflow;
        }
    }

    /// <summary>Returns what an integer or decimal type would change about a number that is already read.</summary>
    public static Loss Check(ExactNumber number, DataType to)
    {
        if (number.Special is not null)
            return If(!to.HasInfinity || (to.Precision is not null && !double.IsNaN(number.Special.Value)),
                Loss.Overflow);
        if ((to.Kind == LogicalKind.Integer ? 0 : to.Scale) is not { } scale)
            return Loss.None;
        var stored = number.At(scale);
        var fits = to.Kind == LogicalKind.Integer ? stored.GetBitLength() < 64 && IsInRange((long)stored, to)
            : to.Precision is not { } digits || BigInteger.Abs(stored) < ExactNumber.PowerOfTen(digits);
        return If(!fits, Loss.Overflow) | If(!number.HasScale(scale), Loss.Rounding);
    }

    /// <summary>Returns what a date or time type would change about a time that is already read.</summary>
    public static Loss Check(Temporal time, DataType to)
    {
        if (time.Infinity != 0)
            return If(!to.HasInfinity, Loss.Infinity);
        if (time.HasDate != (to.Kind is LogicalKind.Date or LogicalKind.Timestamp or LogicalKind.ZonedTimestamp))
            return Loss.Mismatch;
        var isZoned = to.Kind is LogicalKind.ZonedTime or LogicalKind.ZonedTimestamp;
        var seconds = isZoned ? time.ToUtc().Seconds : time.Seconds;
        var hasClock = time.Nanos != 0 || time.Seconds % Temporal.SecondsPerDay != 0;
        return If(to.Range is var (min, max) && (seconds < min || seconds > max), Loss.Overflow)
            | If(!isZoned && time.OffsetSeconds is not (null or 0), Loss.TimeZone)
            | (to.Kind == LogicalKind.Date ? If(hasClock, Loss.Truncation) : OfFraction(time.Nanos, to));
    }

    private static Loss If(bool condition, Loss loss) => condition ? loss : Loss.None;

    private static Loss OfText(DataType from, Value value, int length, bool isPadded)
    {
        if (value.Kind == DataKind.String && !from.IsEncoded(value) && value.Utf8.Length <= length)
            return Loss.None;
        var text = from.Text(value)!;
        return If((isPadded ? text.TrimEnd(' ') : text).EnumerateRunes().Count() > length, Loss.Overflow);
    }

    private static Loss OfBoolean(DataType from, Value value) => value.Kind switch
    {
        DataKind.Boolean => Loss.None,
        DataKind.Integer => If(value.AsInt64 is not (0 or 1), Loss.Overflow),
        DataKind.String => If(value.Text!.ToLowerInvariant() is not ("true" or "false" or "t" or "f" or "1" or "0"),
            Loss.Guess),
        _ => If(from.Kind != LogicalKind.Bits, Loss.Mismatch),
    };

    private static Loss OfBytes(DataType from, Value value, DataType to) => from.Kind switch
    {
        LogicalKind.Geometry or LogicalKind.Shape or LogicalKind.Json or LogicalKind.Xml => Loss.None,
        LogicalKind.Bytes or LogicalKind.Bits => If(value.AsBytes.Length > to.Length, Loss.Overflow),
        _ => If(value.Kind != DataKind.Bytes || from.Kind == LogicalKind.Decimal, Loss.Guess),
    };

    /// <summary>A boolean counts as 0 or 1, and a time that is a number as that number.</summary>
    private static Loss OfNumber(DataType from, Value value, DataType to)
    {
        if (value.Kind == DataKind.Boolean || from.Kind is LogicalKind.Bits or LogicalKind.Bytes)
            return If(value.Kind != DataKind.Boolean, Loss.Mismatch);
        if (to.Kind == LogicalKind.Float)
            return to.Bits == 16 ? OfHalf(value) : OfFloat(from, value, isSingle: to.Bits == 32);
        if (to.Kind == LogicalKind.Integer && value.Kind == DataKind.Integer)
            return If(!IsInRange(value.AsInt64, to), Loss.Overflow);
        return Check(from.ReadNumber(value), to);
    }

    private static bool IsInRange(long number, DataType to) =>
        to.Range is var (min, max) ? number >= min && number <= max : number >> ((to.Bits ?? 64) - 1) is 0 or -1;

    /// <summary>The elements of half-precision vectors are printed as floats.</summary>
    private static Loss OfHalf(Value value)
    {
        var given = (float)value.AsDouble;
        var stored = (Half)given;
        return Half.IsInfinity(stored) ? If(float.IsFinite(given), Loss.Overflow)
            : If(!given.Equals((float)stored) && value.Text != stored.ToString(CultureInfo.InvariantCulture),
                Loss.Rounding);
    }

    private static Loss OfFloat(DataType from, Value value, bool isSingle)
    {
        if (from is { Kind: LogicalKind.Float, IsInferred: false } && (!isSingle || from.Bits == 32))
            return Loss.None;
        if (value.Kind == DataKind.Integer)
            return If((Int128)(isSingle ? (float)value.AsInt64 : (double)value.AsInt64) != value.AsInt64,
                Loss.Rounding);
        if (!isSingle && value.Kind == DataKind.Number && value.Utf8.Length <= SafeDoubleDigits
            && !value.Utf8.Span.ContainsAny("eE"u8))
            return Loss.None;
        if (value.Kind == DataKind.Number && IsShortest(value, isSingle))
            return Loss.None;
        var number = from.ReadNumber(value);
        if (number.Special is not null || number.Unscaled.IsZero || (!isSingle && number.IsShort))
            return Loss.None;
        var culture = CultureInfo.InvariantCulture;
        var text = string.Create(culture, $"{number.Unscaled}E{-number.Scale}");
        var stored = isSingle ? float.Parse(text, culture) : double.Parse(text, culture);
        if (double.IsInfinity(stored))
            return Loss.Overflow;
        var given = Significant(text);
        return If(given != Significant(isSingle ? ((float)stored).ToString(culture) : stored.ToString(culture))
            && (given.Length > MaxDoubleDigits
                || given != Significant(stored.ToString($"E{given.Length - 1}", culture))), Loss.Rounding);
    }

    /// <summary>Most fractions were printed from a float, which this shows without big numbers.</summary>
    private static bool IsShortest(Value number, bool isSingle)
    {
        Span<byte> text = stackalloc byte[32];
        var culture = CultureInfo.InvariantCulture;
        var isPrinted = isSingle ? ((float)number.AsDouble).TryFormat(text, out var length, default, culture)
            : number.AsDouble.TryFormat(text, out length, default, culture);
        return isPrinted && text[..length].SequenceEqual(number.Utf8.Span);
    }

    private static string Significant(string number) =>
        number.Split('E')[0].Replace(".", "", StringComparison.Ordinal).TrimStart('-').Trim('0');

    private static Loss OfTemporal(DataType from, Value value, DataType to)
    {
        if (value.Kind is DataKind.Integer or DataKind.Number && !from.IsTemporal)
            return Loss.Guess;
        return Check(from.ReadTemporal(value), to);
    }

    private static Loss OfInterval(DataType from, Value value, DataType to)
    {
        if (value.Kind is DataKind.Integer or DataKind.Number && !from.IsTemporal)
            return Loss.Guess;
        var interval = from.ReadInterval(value);
        return interval.Infinity != 0 ? If(!to.HasInfinity, Loss.Infinity)
            : OfFraction((int)(interval.Nanos % Temporal.NanosPerSecond), to);
    }

    private static Loss OfFraction(int nanos, DataType to) =>
        If(to.Scale is { } digits and < 9 && nanos % (int)ExactNumber.PowerOfTen(9 - digits) != 0, Loss.Rounding);
}
