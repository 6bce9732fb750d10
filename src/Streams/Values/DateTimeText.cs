using System.Globalization;
using System.Text.RegularExpressions;

namespace Millrace.Streams.Values;

/// <summary>
/// Parses the dates and times that are not plain ISO 8601, as PostgreSQL does with its default order of month, day and
/// year: "Jan 8, 1999 4:05 PM PST", "1/8/99", "19990108T040506+01", "1999.008" and "J2451187".
/// </summary>
internal sealed partial class DateTimeText
{
    private const int MaxLength = 200;

    private readonly bool _isTimeOfDay;

    /// <summary>The numbers of the date in their order, with their digits.</summary>
    private readonly List<string> _numbers = [];
    private int? _namedMonth;
    private long? _days;
    private long? _time;
    private SqlTimeZone? _zone;
    private bool? _isAfternoon;

    /// <summary>The letter that says what the next number is: T for a time, and J for a Julian day.</summary>
    private char _prefix;

    private DateTimeText(bool isTimeOfDay) => _isTimeOfDay = isTimeOfDay;

    private bool HasDate => _days is not null || _numbers.Count + (_namedMonth is null ? 0 : 1) >= 3
        || (_namedMonth is null && _numbers is [{ Length: > 2 }, { Length: 3 }]);

    /// <summary>Returns NULL if the text is no value of the type, which is a date, a time or a timestamp.</summary>
    /// <exception cref="SqlException">A field is out of range, or the zone is unknown.</exception>
    public static Datum Parse(string text, SqlType type)
    {
        if (type.Kind != TypeKind.Time && text.ToLowerInvariant() is "infinity" or "-infinity")
            return Datum.Of(text[0] == '-' ? Times.MinusInfinity : Times.Infinity);
        var fields = new DateTimeText(type.Kind == TypeKind.Time);
        if (text.Length > MaxLength || !Field().Matches(text.ToLowerInvariant()).All(fields.Read))
            return default;
        var time = fields.TimeOfDay();
        if (type.Kind == TypeKind.Time)
            return fields._time is null ? default : Datum.Of(time);
        if (!fields.HasDate)
            return default;
        var days = fields._days ?? fields.Days();
        var local = Times.Checked(((Int128)days * Times.Day) + (type.Kind == TypeKind.Date ? 0 : time));
        return Datum.Of(type.Kind switch
        {
            TypeKind.Date => days,
            TypeKind.TimestampTz when (fields._zone ?? type.Zone) is { } zone => zone.InstantOf(local),
            _ => local,
        });
    }

    /// <summary>Parses an offset such as +2, -0530 or +05:30, which is positive east of UTC.</summary>
    public static SqlTimeZone? ParseOffset(string text, string errorState = SqlState.InvalidZoneOffset)
    {
        if (Field().Match(text).Groups["offset"].Length != text.Length || text.Length == 0)
            return null;
        var digits = text[1..].Trim();
        string[] parts = digits.Length > 2 && !digits.Contains(':') ? [digits[..^2], digits[^2..]] : digits.Split(':');
        var numbers = Array.ConvertAll([.. parts, "0", "0"], Number);
        if (numbers[0] > 15 || numbers[1] > 59 || numbers[2] > 59)
            throw new SqlException(errorState, $"time zone displacement out of range: \"{text}\"");
        var east = (numbers[0] * Times.Hour) + (numbers[1] * Times.Minute) + (numbers[2] * Times.Second);
        return SqlTimeZone.Fixed(text[0] == '-' ? -east : east);
    }

    private static int Number(string digits) =>
        int.TryParse(digits, CultureInfo.InvariantCulture, out var number) ? number : throw Times.FieldOutOfRange();

    private static long Fraction(string number, long unit) => number.IndexOf('.') is >= 0 and var point
        ? (long)Math.Round(double.Parse($"0{number.AsSpan(point)}", CultureInfo.InvariantCulture) * unit) : 0;

    private static int? MonthOf(string word) =>
        word == "sept" ? 9 : IndexOfName(word, DateTimeFormatInfo.InvariantInfo.MonthNames) + 1;

    private static int? IndexOfName(string word, string[] names) =>
        Array.FindIndex(names, name => name.Equals(word, StringComparison.OrdinalIgnoreCase)
            || (word.Length == 3 && name.StartsWith(word, StringComparison.OrdinalIgnoreCase))) is >= 0 and var index
            ? index : null;

    private bool Read(Match field)
    {
        var text = field.Value;
        var groups = field.Groups;
        if (groups["clock"].Success)
            return ReadClock(text.Split(':'));
        if (groups["date"].Success)
            return !HasDate && text.Split('-', '/', '.').All(part => char.IsAsciiDigit(part[0]) ? Add(part)
                : ReadWord(part));
        if (groups["number"].Success)
            return ReadNumber(text);
        if (groups["offset"].Success)
            return SetZone(ParseOffset(text));
        return groups["zone"].Success ? SetZone(SqlTimeZone.Parse(text)) : groups["word"].Success
            && ReadWord(groups["word"].Value);
    }

    private bool ReadWord(string word)
    {
        switch (word)
        {
            case "t" or "j":
                _prefix = word[0];
                return true;
            case "am" or "pm":
                _isAfternoon = word == "pm";
                return true;
            case "epoch":
                _days = 0;
                _zone ??= SqlTimeZone.Utc;
                return true;
            case "allballs":
                return ReadClock(["0", "0"]);
            case "bc":
                throw Times.YearOutOfRange();
            case "now" or "today" or "tomorrow" or "yesterday":
                throw new SqlException(SqlState.InvalidDateTime, $"\"{word}\" is not supported as a time")
                {
                    Hint = "Use now() or current_date.",
                };
            case "ad" or "at" or "on" or "tues" or "weds" or "thur" or "thurs":
                return true;
            case var _ when MonthOf(word) is { } month:
                var isFirst = _namedMonth is null && !HasDate;
                _namedMonth = month;
                return isFirst;
            default:
                return IndexOfName(word, DateTimeFormatInfo.InvariantInfo.DayNames) is not null
                    || SetZone(SqlTimeZone.Find(word));
        }
    }

    private bool ReadNumber(string number)
    {
        var whole = number.Split('.')[0];
        if (_prefix == 'j' && !HasDate)
        {
            _days = Number(whole) - Times.JulianDayOfEpoch;
            _time = whole == number ? _time : Fraction(number, Times.Day);
            return true;
        }
        if (_prefix == 't' || HasDate || _isTimeOfDay)
            return whole.Length is 4 or 6
                && ReadClock(whole.Length == 4 ? [number[..2], number[2..]] : [whole[..2], whole[2..4], number[4..]]);
        if (whole != number)
            return number.Split('.').All(Add) && HasDate;
        var isJoined = number.Length >= 6 && _numbers.Count == 0 && _namedMonth is null;
        return isJoined ? Add(number[^4..^2]) && Add(number[^2..]) && Add(number[..^4]) : Add(number);
    }

    private bool Add(string number)
    {
        var isExpected = !HasDate && number.Length > 0;
        _numbers.Add(number);
        return isExpected;
    }

    /// <summary>Two numbers are hours and minutes, or with a fraction minutes and seconds.</summary>
    private bool ReadClock(string[] parts)
    {
        if (_time is not null)
            return false;
        if (parts.Length == 2)
            parts = parts[1].Contains('.') ? ["0", .. parts] : [.. parts, "0"];
        _time = Times.TimeOf(Number(parts[0]), Number(parts[1]),
            (Number(parts[2].Split('.')[0]) * Times.Second) + Fraction(parts[2], Times.Second));
        return true;
    }

    private bool SetZone(SqlTimeZone? zone)
    {
        var isFirst = _zone is null;
        _zone = zone;
        return isFirst && zone is not null;
    }

    private long TimeOfDay()
    {
        const long Noon = 12 * Times.Hour;
        var time = _time ?? 0;
        return _isAfternoon is not { } isAfternoon ? time
            : time < Noon + Times.Hour ? (time % Noon) + (isAfternoon ? Noon : 0) : throw Times.FieldOutOfRange();
    }

    /// <summary>A first number of more than two digits is the year, which is otherwise the last.</summary>
    private long Days()
    {
        var isYearFirst = _numbers[0].Length > 2;
        var digits = isYearFirst ? _numbers[0] : _numbers[^1];
        var year = digits.Length > 2 ? Number(digits) : Times.YearOfTwoDigits(Number(digits));
        var rest = (isYearFirst ? _numbers[1..] : _numbers[..^1]).ConvertAll(Number);
        if (_namedMonth is null && rest is [var dayOfYear])
            return dayOfYear is >= 1 and <= 366 ? Times.DaysOf(year, 1, 1) + dayOfYear - 1
                : throw Times.FieldOutOfRange();
        return Times.DaysOf(year, _namedMonth ?? rest[0], rest[^1]);
    }

    /// <summary>The last alternative matches any other character, which makes the text invalid.</summary>
    [GeneratedRegex(@"(?<clock>[0-9]+:[0-9]+(:[0-9]+)?(\.[0-9]*)?)"
        + @"|(?<date>([0-9]+(?<by>[-/.])([0-9]+|[a-z]+)|[a-z]+(?<by>[-/.])[0-9]+)\k<by>[0-9]+)"
        + @"|(?<number>[0-9]+(\.[0-9]*)?)|(?<offset>[-+] *[0-9]+(:[0-9]+){0,2})"
        + @"|(?<zone>[a-z]+[/_][-+/_a-z0-9]*|[a-z]{3,}[-+][0-9][0-9:]*|[a-z]{3}[0-9][a-z]{3})"
        + @"|(?<word>[a-z]+)|[^\s,]")]
    private static partial Regex Field();
}
