namespace Millrace.Schemas.Types;

/// <summary>
/// Parses a date, a time or both, with an optional offset. .NET's parsers end at the year 9999 and at seven digits of
/// a second, and they complete a partial date from the clock.
/// </summary>
internal ref struct TemporalParser(ReadOnlySpan<byte> text)
{
    private const int MaxOffsetHours = 18;
    private ReadOnlySpan<byte> _rest = text;
    private bool _hasFailed;

    /// <summary>Returns null if the text is none of these.</summary>
    public Temporal? Parse()
    {
        var sign = Sign();
        if (System.Text.Ascii.EqualsIgnoreCase(_rest, "infinity"u8))
            return Temporal.Infinite(LogicalKind.Timestamp, sign);
        var afterDigits = _rest.IndexOfAnyExceptInRange((byte)'0', (byte)'9');
        var time = afterDigits > 0 && _rest[afterDigits] == ':' ? Time(sign) : Dated(sign);
        if (!_rest.IsEmpty)
        {
            var kind = time.Kind switch
            {
                LogicalKind.Time => LogicalKind.ZonedTime,
                LogicalKind.Timestamp => LogicalKind.ZonedTimestamp,
                var other => other,
            };
            time = time with { Kind = kind, OffsetSeconds = Offset() };
        }
        if (_hasFailed || !_rest.IsEmpty)
            return null;
        return time.HasDate && Math.Abs(time.Days) >= Temporal.InfiniteDays ? Temporal.Infinite(time.Kind, sign) : time;
    }

    private Temporal Dated(int sign)
    {
        var year = sign * Digits(4, 9);
        var month = After('-');
        var days = Gregorian.TryDayOf(year, month, After('-'));
        _hasFailed |= days is null;
        var midnight = days.GetValueOrDefault() * Temporal.SecondsPerDay;
        if (!Skip('T') && !Skip('t') && !Skip(' '))
            return new Temporal(LogicalKind.Date, midnight, 0, null);
        var clock = Time(1);
        _hasFailed |= clock.TotalNanos > Temporal.SecondsPerDay * Temporal.NanosPerSecond;
        return new Temporal(LogicalKind.Timestamp, midnight + clock.Seconds, clock.Nanos, null);
    }

    /// <summary>The hours are not limited to a day, as in MySQL's TIME.</summary>
    private Temporal Time(int sign)
    {
        var hours = Digits(1, 10);
        var minutes = After(':');
        var hasSeconds = _rest is [(byte)':', ..];
        var seconds = hasSeconds ? After(':') : 0;
        var nanos = hasSeconds && Skip('.') ? Fraction() : 0;
        _hasFailed |= minutes > 59 || seconds > 59;
        var total = sign * (hours * 3600 + minutes * 60 + seconds);
        return sign < 0 && nanos > 0
            ? new Temporal(LogicalKind.Time, total - 1, (int)(Temporal.NanosPerSecond - nanos), null)
            : new Temporal(LogicalKind.Time, total, (int)nanos, null);
    }

    private long Fraction()
    {
        var before = _rest.Length;
        var nanos = Digits(1, 9);
        for (var digits = before - _rest.Length; digits < 9; digits++)
            nanos *= 10;
        _rest = _rest.TrimStart((byte)'0');
        return nanos;
    }

    private int Offset()
    {
        Skip(' ');
        if (Skip('Z') || Skip('z'))
            return 0;
        _hasFailed |= _rest is not [(byte)'+' or (byte)'-', ..];
        var sign = Sign();
        var hours = Digits(2, 2);
        var minutes = Skip(':') || !_rest.IsEmpty ? Digits(2, 2) : 0;
        var seconds = Skip(':') ? Digits(2, 2) : 0;
        _hasFailed |= hours > MaxOffsetHours || minutes > 59 || seconds > 59;
        return (int)(sign * (hours * 3600 + minutes * 60 + seconds));
    }

    private int Sign() => Skip('+') || !Skip('-') ? 1 : -1;

    /// <summary>Reads a separator and two digits.</summary>
    private long After(char separator)
    {
        _hasFailed |= !Skip(separator);
        return Digits(2, 2);
    }

    private long Digits(int min, int max)
    {
        long number = 0;
        var count = 0;
        for (; count < max && count < _rest.Length && char.IsAsciiDigit((char)_rest[count]); count++)
            number = number * 10 + _rest[count] - '0';
        _hasFailed |= count < min;
        _rest = _rest[count..];
        return number;
    }

    private bool Skip(char expected)
    {
        if (_rest.IsEmpty || _rest[0] != expected)
            return false;
        _rest = _rest[1..];
        return true;
    }
}
