using System.Globalization;
using System.Text.RegularExpressions;

namespace Millrace.Streams.Values;

/// <summary>
/// Parses an interval in PostgreSQL's forms: "1 year 2 days ago", "90s", "1-2 3 04:05:06", "P1Y2DT3H" and
/// "P0001-00-02T03:00:00".
/// </summary>
internal sealed partial class IntervalText
{
    /// <summary>No part of an interval is larger, and products with the units still fit a decimal.</summary>
    private const decimal MaxCount = 1e19m;

    private Int128 _months;
    private Int128 _days;
    private Int128 _micros;

    /// <summary>Returns null if the text is no interval.</summary>
    /// <param name="last">The unit of a number at the end that names none.</param>
    /// <param name="isMinutesFirst">Whether "1:30" is minutes and seconds.</param>
    /// <exception cref="SqlException">The interval is out of range.</exception>
    public static SqlInterval? Parse(string text, TimeUnit last = TimeUnit.Second, bool isMinutesFirst = false)
    {
        var parts = new IntervalText();
        var isValid = text.Trim() is ['P', _, ..] iso ? parts.ReadIso(iso) : parts.Read(text, last, isMinutesFirst);
        if (!isValid)
            return null;
        var span = new SqlInterval((int)parts._months, (int)parts._days, (long)parts._micros);
        return span.Months == parts._months && span.Days == parts._days && span.Micros == parts._micros ? span
            : throw OutOfRange();
    }

    private static SqlException OutOfRange() => new(SqlState.IntervalOverflow, "interval field value out of range");

    private static decimal Count(string number) =>
        decimal.TryParse(number.Replace(" ", ""), NumberStyles.Float, CultureInfo.InvariantCulture, out var count)
        && Math.Abs(count) < MaxCount ? count : throw OutOfRange();

    /// <summary>Reads from the end, because a number without a unit has the one that what follows implies.</summary>
    private bool Read(string text, TimeUnit? implied, bool isMinutesFirst)
    {
        var fields = Field().Matches(text);
        var isAgo = fields is [_, .., { Groups: var end }] && end["unit"].Value.ToUpperInvariant() == "AGO";
        TimeUnit? named = null;
        var hasClock = false;
        for (var i = fields.Count - (isAgo ? 2 : 1); i >= 0; i--)
        {
            var field = fields[i].Groups;
            if (field["unit"].Success)
            {
                if (named is not null || TimeUnits.Find(field["unit"].Value) is not { } found
                    || found is TimeUnit.Quarter or > TimeUnit.Millennium)
                    return false;
                named = found;
                continue;
            }
            if (field["number"].Success && (named ?? implied) is { } unit)
            {
                Add(Count(field["number"].Value), unit);
                implied = unit == TimeUnit.Hour ? TimeUnit.Day : null;
            }
            else if (field["clock"].Success && !hasClock && AddClock(field["clock"].Value, isMinutesFirst))
            {
                hasClock = true;
                implied = TimeUnit.Day;
            }
            else if (field["years"].Success && Count(field["months"].Value) is < 12 and var months)
            {
                Add(Count(field["years"].Value), TimeUnit.Year);
                Add(field["years"].Value[0] == '-' ? -months : months, TimeUnit.Month);
                implied = null;
            }
            else
            {
                return false;
            }
            named = null;
        }
        if (isAgo)
            Negate();
        return fields.Count > 0 && named is null;
    }

    private void Negate()
    {
        _months = -_months;
        _days = -_days;
        _micros = -_micros;
    }

    private bool AddClock(string clock, bool isMinutesFirst)
    {
        var sign = clock[0] == '-' ? -1 : 1;
        var parts = Array.ConvertAll(clock.TrimStart('-', '+').Split(':'), Count);
        if (parts.Length == 2)
            parts = isMinutesFirst || clock.Contains('.') ? [0, .. parts] : [.. parts, 0];
        Add(sign * parts[0], TimeUnit.Hour);
        Add(sign * parts[1], TimeUnit.Minute);
        Add(sign * parts[2], TimeUnit.Second);
        return parts[1] < 60 && parts[2] < 61;
    }

    private bool ReadIso(string text)
    {
        var halves = text[1..].Split('T', 2);
        return ReadIso(halves[0], "YMDW", [TimeUnit.Year, TimeUnit.Month, TimeUnit.Day, TimeUnit.Week], '-', 4)
            && ReadIso(halves.ElementAtOrDefault(1) ?? "", "HMS", [TimeUnit.Hour, TimeUnit.Minute, TimeUnit.Second],
                ':', 2);
    }

    /// <summary>Reads the date or the time of ISO 8601: numbers with letters, with separators, or joined.</summary>
    /// <param name="width">The digits of the first number if they are joined; the others have two.</param>
    private bool ReadIso(string text, string letters, TimeUnit[] units, char separator, int width)
    {
        if (text.Length == width + 4 && text.All(char.IsAsciiDigit))
            text = text.Insert(width + 2, $"{separator}").Insert(width, $"{separator}");
        var hasLetters = text is [.., var end] && letters.Contains(end);
        for (var (at, index) = (0, 0); at < text.Length; at++, index++)
        {
            if (IsoNumber().Match(text, at) is not { Success: true } number)
                return false;
            at += number.Length;
            if (hasLetters)
                index = letters.IndexOf(text[at]);
            else if (index > 2 || (at < text.Length && text[at] != separator))
                return false;
            if (index < 0)
                return false;
            Add(Count(number.Value), units[index]);
        }
        return true;
    }

    /// <summary>A fraction of a year becomes months, one of a month or a week days, and one of a day a time.</summary>
    private void Add(decimal count, TimeUnit unit)
    {
        var whole = decimal.Truncate(count);
        var fraction = count - whole;
        switch (unit)
        {
            case > TimeUnit.Month:
                _months += (Int128)(whole * unit.Months()!.Value) + (Int128)Math.Round(fraction * unit.Months()!.Value);
                break;
            case TimeUnit.Month:
                _months += (Int128)whole;
                Add(fraction * SqlInterval.DaysPerMonth, TimeUnit.Day);
                break;
            case TimeUnit.Week:
                Add(count * 7, TimeUnit.Day);
                break;
            case TimeUnit.Day:
                _days += (Int128)whole;
                _micros += (Int128)Math.Round(fraction * Times.Day);
                break;
            default:
                _micros += ((Int128)whole * unit.Length()!.Value) + (Int128)Math.Round(fraction * unit.Length()!.Value);
                break;
        }
    }

    /// <summary>The last alternative matches any other character, which makes the text invalid.</summary>
    [GeneratedRegex(@"(?<clock>[-+]?[0-9]+:[0-9]+(:[0-9]+)?(\.[0-9]*)?)|(?<years>[-+]?[0-9]+)-(?<months>[0-9]+)"
        + @"|(?<number>([-+] *)?([0-9]+\.?[0-9]*|\.[0-9]+))|(?<unit>[A-Za-z]+)|[^\s@,]")]
    private static partial Regex Field();

    [GeneratedRegex(@"\G[-+]?([0-9]+\.?[0-9]*|\.[0-9]+)([eE][-+]?[0-9]+)?")]
    private static partial Regex IsoNumber();
}
