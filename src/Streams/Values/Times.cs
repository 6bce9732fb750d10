using System.Globalization;
using System.Text;

namespace Millrace.Streams.Values;

/// <summary>Builds, parses and formats dates and times. Years are from 1 to 9999, and the time zone is UTC.
/// </summary>
public static class Times
{
    public const long Millisecond = 1000, Second = 1000 * Millisecond, Minute = 60 * Second, Hour = 60 * Minute,
        Day = 24 * Hour, Week = 7 * Day;

    /// <summary>The infinite dates and timestamps.</summary>
    public const long Infinity = long.MaxValue, MinusInfinity = long.MinValue;

    internal const long JulianDayOfEpoch = 2_440_588;

    private const long MinTimestamp = -62_135_596_800 * Second, MaxTimestamp = (253_402_300_800 * Second) - 1;

    public static long Of(DateTime time) => (time.Ticks / 10) + MinTimestamp;

    public static DateTime ToDateTime(long micros) => new((Checked(micros) - MinTimestamp) * 10, DateTimeKind.Utc);

    public static long Checked(Int128 micros) => micros >= MinTimestamp && micros <= MaxTimestamp
        ? (long)micros : throw YearOutOfRange();

    public static bool IsFinite(long time) => time is not (Infinity or MinusInfinity);

    public static long InfinityOf(int sign) => sign < 0 ? MinusInfinity : Infinity;

    /// <summary>Moves a timestamp, unless it is infinite.</summary>
    public static long Add(long time, Int128 micros) => IsFinite(time) ? Checked(time + micros) : time;

    /// <summary>The timestamp at which a date begins.</summary>
    public static long StartOf(long date) => IsFinite(date) ? date * Day : date;

    public static long DateOf(long time) => IsFinite(time) ? Floor(time, Day) / Day : time;

    public static long Clamp(long micros) => Math.Clamp(micros, MinTimestamp, MaxTimestamp);

    /// <summary>Rounds down to a multiple of the unit.</summary>
    public static long Floor(long value, long unit) =>
        value % unit is var rest && rest < 0 ? value - rest - unit : value - rest;

    /// <summary>Parses an ISO 8601 date with an optional time and offset.</summary>
    /// <param name="offset">The offset from UTC in microseconds, which is not applied.</param>
    public static bool TryParseTimestamp(ReadOnlySpan<byte> text, out long micros, out long offset)
    {
        micros = 0;
        offset = 0;
        if (!Number(ref text, 4, 4, out var year) || !Skip(ref text, '-') || !Number(ref text, 1, 2, out var month)
            || !Skip(ref text, '-') || !Number(ref text, 1, 2, out var day) || year < 1 || month is < 1 or > 12
            || day < 1 || day > DateTime.DaysInMonth(year, month))
            return false;
        micros = Of(new DateTime(year, month, day));
        if (text.IsEmpty)
            return true;
        if (!(Skip(ref text, ' ') || Skip(ref text, 'T')) || !Clock(ref text, out var time) || time > Day)
            return false;
        micros += time;
        Skip(ref text, ' ');
        if (text.IsEmpty || text.SequenceEqual("Z"u8) || text.SequenceEqual("UTC"u8))
            return true;
        var sign = Skip(ref text, '+') ? 1 : Skip(ref text, '-') ? -1 : 0;
        var minutes = 0;
        if (sign == 0 || !Number(ref text, 1, 2, out var hours))
            return false;
        Skip(ref text, ':');
        var isValid = text.IsEmpty || (Number(ref text, 2, 2, out minutes) && text.IsEmpty);
        offset = sign * ((hours * Hour) + (minutes * Minute));
        return isValid && hours < 16 && minutes < 60;
    }

    public static bool TryParseTime(ReadOnlySpan<byte> text, out long micros) =>
        Clock(ref text, out micros) && text.IsEmpty && micros <= Day;

    /// <summary>Parses an interval that has a fixed length, such as a timeout.</summary>
    /// <exception cref="SqlException">The interval is out of range.</exception>
    public static bool TryParseInterval(string text, out long micros)
    {
        var length = IntervalText.Parse(text)?.FixedLength;
        micros = length ?? 0;
        return length is not null;
    }

    /// <summary>Writes "2024-01-31 10:00:00.5", which takes at most 26 bytes, and returns the length.</summary>
    public static int FormatTimestamp(long micros, Span<byte> to)
    {
        if (!IsFinite(micros))
            return Encoding.ASCII.GetBytes(micros < 0 ? "-infinity" : "infinity", to);
        ToDateTime(micros).TryFormat(to, out var length, "s", CultureInfo.InvariantCulture);
        to[10] = (byte)' ';
        var fraction = (int)(micros - Floor(micros, Second));
        if (fraction > 0)
            to[length++] = (byte)'.';
        for (var unit = 100_000; fraction > 0; fraction %= unit, unit /= 10)
            to[length++] = (byte)('0' + (fraction / unit));
        return length;
    }

    public static string FormatTimestamp(long micros)
    {
        Span<byte> text = stackalloc byte[32];
        return Encoding.ASCII.GetString(text[..FormatTimestamp(micros, text)]);
    }

    public static string FormatTime(long micros) =>
        $"{micros / Hour:00}{FormatTimestamp(micros % Hour).AsSpan("1970-01-01 00".Length)}";

    public static string FormatInterval(long micros) => SqlInterval.OfLength(micros).ToString();

    /// <summary>The days since 1970 of a date.</summary>
    /// <exception cref="SqlException">There is no such date.</exception>
    internal static long DaysOf(long year, long month, long day)
    {
        if (year is < 0 or > 9999)
            throw YearOutOfRange();
        if (year == 0 || month is < 1 or > 12 || day < 1 || day > DateTime.DaysInMonth((int)year, (int)month))
            throw FieldOutOfRange();
        return Of(new DateTime((int)year, (int)month, (int)day)) / Day;
    }

    /// <summary>A time of day, which can be 24:00:00 and can have a leap second.</summary>
    /// <exception cref="SqlException">There is no such time.</exception>
    internal static long TimeOf(long hours, long minutes, long micros)
    {
        var areFieldsValid = hours is >= 0 and <= 24 && minutes is >= 0 and < 60 && micros is >= 0 and <= Minute;
        return areFieldsValid && (hours * Hour) + (minutes * Minute) + micros is <= Day and var time ? time
            : throw FieldOutOfRange();
    }

    internal static int YearOfTwoDigits(int year) => year + (year < 70 ? 2000 : 1900);

    internal static long AddMonths(long micros, long months)
    {
        if (!IsFinite(micros))
            return micros;
        var time = ToDateTime(micros);
        return (time.Year * 12) + time.Month - 1 + months is >= 12 and < 10_000 * 12 ? Of(time.AddMonths((int)months))
            : throw YearOutOfRange();
    }

    internal static SqlException FieldOutOfRange() =>
        new(SqlState.DateTimeOverflow, "date/time field value out of range");

    internal static SqlException YearOutOfRange() =>
        new(SqlState.DateTimeOverflow, "timestamp out of range") { Hint = "Years are from 1 to 9999." };

    private static bool Clock(ref ReadOnlySpan<byte> text, out long micros)
    {
        micros = 0;
        var seconds = 0;
        if (!Number(ref text, 1, 6, out var hours) || !Skip(ref text, ':') || !Number(ref text, 1, 2, out var minutes)
            || (Skip(ref text, ':') && !Number(ref text, 1, 2, out seconds)))
            return false;
        var tenths = 0L;
        if (Skip(ref text, '.'))
        {
            for (var unit = Second; text is [>= (byte)'0' and <= (byte)'9', ..]; unit /= 10, text = text[1..])
                tenths += (text[0] - '0') * unit;
        }
        micros = (hours * Hour) + (minutes * Minute) + (seconds * Second) + ((tenths + 5) / 10);
        return minutes < 60 && seconds <= 60;
    }

    private static bool Skip(ref ReadOnlySpan<byte> text, char expected)
    {
        var isThere = text.Length > 0 && text[0] == expected;
        text = isThere ? text[1..] : text;
        return isThere;
    }

    private static bool Number(ref ReadOnlySpan<byte> text, int minDigits, int maxDigits, out int value)
    {
        value = 0;
        var count = 0;
        for (; count < maxDigits && count < text.Length && char.IsAsciiDigit((char)text[count]); count++)
            value = (value * 10) + text[count] - '0';
        text = text[count..];
        return count >= minDigits;
    }
}
