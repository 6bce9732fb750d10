using System.Globalization;
using System.Text;

namespace Millrace.Streams.Values;

/// <summary>Parses and formats dates, times and intervals. Years are from 1 to 9999, and the time zone is UTC.
/// </summary>
public static class Times
{
    public const long Millisecond = 1000, Second = 1000 * Millisecond, Minute = 60 * Second, Hour = 60 * Minute,
        Day = 24 * Hour, Week = 7 * Day;

    private const long MinTimestamp = -62_135_596_800 * Second, MaxTimestamp = (253_402_300_800 * Second) - 1;

    public static long Of(DateTime time) => (time.Ticks / 10) + MinTimestamp;

    public static DateTime ToDateTime(long micros) => new((Checked(micros) - MinTimestamp) * 10, DateTimeKind.Utc);

    public static long Checked(Int128 micros) => micros >= MinTimestamp && micros <= MaxTimestamp
        ? (long)micros : throw new SqlException(SqlState.DateTimeOverflow, "timestamp out of range");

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

    /// <summary>Parses the forms "1 day 2 hours", "90s", "01:30:00", "1 02:30:00" and "P1DT2H".</summary>
    /// <exception cref="SqlException">The interval has months or years, whose length varies.</exception>
    public static bool TryParseInterval(string text, out long micros)
    {
        var rest = text.AsSpan().Trim();
        if (rest is ['P', _, ..])
            rest = FromIso(text.Trim());
        micros = 0;
        var total = 0m;
        do
        {
            var number = rest[..(rest.IndexOfAnyExcept("+-.:0123456789") is >= 0 and var end ? end : rest.Length)];
            rest = rest[number.Length..].TrimStart();
            if (number.Contains(':'))
            {
                ReadOnlySpan<byte> clock = Encoding.ASCII.GetBytes(number.TrimStart("+-").ToString());
                if (!Clock(ref clock, out var time) || !clock.IsEmpty)
                    return false;
                total += number[0] == '-' ? -time : time;
                continue;
            }
            var word = rest[..(rest.IndexOfAny(" +-0123456789") is >= 0 and var stop ? stop : rest.Length)];
            rest = rest[word.Length..].TrimStart();

            // A number without a unit is seconds at the end, and days before a time of day.
            var length = word switch
            {
                [_, ..] => UnitOf(word.ToString()),
                _ when rest.IsEmpty => Second,
                _ when rest.Contains(':') && !rest.Contains(' ') => Day,
                _ => null,
            };
            if (!decimal.TryParse(number, NumberStyles.Float, CultureInfo.InvariantCulture, out var count)
                || Math.Abs(count) > 1e15m || length is not { } unit)
                return false;
            total += count * unit;
        }
        while (!rest.IsEmpty && Math.Abs(total) < MaxTimestamp);
        micros = Math.Abs(total) < MaxTimestamp ? (long)Math.Round(total) : 0;
        return Math.Abs(total) < MaxTimestamp;
    }

    /// <summary>The length of a unit; null if the word is none.</summary>
    public static long? UnitOf(string word) => word.ToLowerInvariant() switch
    {
        "us" or "microsecond" or "microseconds" => 1,
        "ms" or "millisecond" or "milliseconds" => Millisecond,
        "s" or "sec" or "secs" or "second" or "seconds" => Second,
        "m" or "min" or "mins" or "minute" or "minutes" => Minute,
        "h" or "hr" or "hrs" or "hour" or "hours" => Hour,
        "d" or "day" or "days" => Day,
        "w" or "week" or "weeks" => Week,
        "mon" or "mons" or "month" or "months" or "year" or "years" => throw SqlException.Unsupported(
            "an interval of months or years", hint: "Use days. Only time + INTERVAL 'N months' (or years), and "
                + "the same with a minus, can have them."),
        _ => null,
    };

    /// <summary>Writes "2024-01-31 10:00:00.5", which takes at most 26 bytes, and returns the length.</summary>
    public static int FormatTimestamp(long micros, Span<byte> to)
    {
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

    public static string FormatInterval(long micros)
    {
        var (days, rest) = Math.DivRem(micros, Day);
        var clock = (rest < 0 ? "-" : "") + FormatTime(Math.Abs(rest));
        if (days == 0)
            return clock;
        var wholeDays = days == 1 ? "1 day" : $"{days} days";
        return rest == 0 ? wholeDays : $"{wholeDays} {clock}";
    }

    /// <summary>A number without a unit is years before the T of ISO 8601, and hours after it.</summary>
    private static string FromIso(string text)
    {
        var parts = text[1..].Split('T', 2);
        var date = parts[0].Replace("M", "mon").Replace("Y", "year");
        var time = parts.ElementAtOrDefault(1) ?? "";
        if (date is [.., >= '0' and <= '9'])
            date += "year";
        if (time.Length == 6 && time.All(char.IsAsciiDigit))
            return $"{date}{time[..2]}h{time[2..4]}m{time[4..]}s";
        var isBare = time is [.., >= '0' and <= '9'] && !time.Contains(':');
        return date + time + (isBare ? "h" : "");
    }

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
