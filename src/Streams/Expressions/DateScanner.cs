using System.Globalization;
using Millrace.Streams.Values;
using Part = Millrace.Streams.Expressions.DatePattern.Part;

namespace Millrace.Streams.Expressions;

/// <summary>
/// Reads one text by a <see cref="DatePattern"/>, as loosely as PostgreSQL does: a separator matches any other or none,
/// spaces around fields are skipped unless the pattern starts with FX, and the text can end early or late.
/// </summary>
internal sealed class DateScanner(string text)
{
    /// <summary>The values that were read, by their usual field.</summary>
    private readonly Dictionary<string, long> _values = [];
    private int _at;
    private bool _isExact;
    private bool _isWestOfUtc;
    private bool _hasShortYear;

    /// <summary>The spaces skipped beyond those of the pattern, for which later literals can stand.</summary>
    private int _skipped;

    /// <summary>Checks that a pattern can describe a time. One that repeats a field is Java's, whose mm is minutes.
    /// </summary>
    public static DatePattern Prepare(string text)
    {
        var pattern = new DatePattern(text);
        var fields = pattern.Parts.Select(part => part.Field).OfType<string>().ToList();
        var hasYear = fields.Exists(field => field is ['Y', ..] or ['I', 'Y', ..] or "I" or "J" or "CC");
        var hasWeekYear = fields.Exists(field => field[0] == 'I');
        var hasCalendar = fields.Exists(field => field is ['Y', ..] or ['M', 'o' or 'M', ..] or ['D', 'D', ..] or "WW");
        if (!hasYear || fields.Distinct().Count() < fields.Count || fields.Contains("TZ") || fields.Contains("OF")
            || (hasWeekYear && hasCalendar))
            throw SqlException.Unsupported($"the date pattern \"{text}\"", hint: "To parse a time, it needs a year, "
                + "and can have each of these once: YYYY, MM, DD, HH24, MI, SS and the other fields but TZ and OF.");
        return pattern;
    }

    /// <summary>Returns the local time and any offset from UTC, in microseconds.</summary>
    /// <exception cref="SqlException">The text does not match, or a field is out of range.</exception>
    public (long Local, long? Offset) Read(DatePattern pattern)
    {
        var parts = pattern.Parts;
        for (var i = 0; i < parts.Count && _at < text.Length; i++)
        {
            _isExact |= parts[i].Field == "FX";
            if (parts[i].Field is not null || i == 0)
                SkipSpaces();
            if (parts[i].Field is null)
            {
                SkipLiteral(parts[i]);
                continue;
            }
            var isBeforeDigits = parts.ElementAtOrDefault(i + 1) is { Digits: > 0 } or { Text: [>= '0' and <= '9'] };
            ReadField(parts[i], isBeforeDigits && parts[i] is { IsPadded: true, Suffix: "" });
            _at = Math.Min(text.Length, _at + parts[i].Suffix.Length);
            _skipped = 0;
            SkipSpaces();
        }
        var offset = Value("TZH") is >= 0 and <= 15 && Value("TZM") is >= 0 and < 60
            ? (Value("TZH") * Times.Hour) + (Value("TZM") * Times.Minute) : throw Times.FieldOutOfRange();
        return (Times.Checked(((Int128)Days() * Times.Day) + TimeOfDay()),
            !_values.ContainsKey("TZH") && offset == 0 ? null : _isWestOfUtc ? -offset : offset);
    }

    private static SqlException Mismatch(string what) =>
        new(SqlState.InvalidDateTime, $"the text does not match the date pattern: {what}");

    private static bool IsSeparator(char c) => c < 127 && !char.IsAsciiLetterOrDigit(c);

    private void SkipSpaces()
    {
        for (; !_isExact && _at < text.Length && char.IsWhiteSpace(text[_at]); _at++)
            _skipped++;
    }

    private void SkipLiteral(Part literal)
    {
        var isSeparator = !literal.IsQuoted && IsSeparator(literal.Text[0]);
        if (_at < text.Length && (_isExact || (isSeparator ? IsSeparator(text[_at]) : _skipped <= 0)))
            _at++;
        else
            _skipped--;
    }

    /// <param name="isFixed">Whether a number has exactly the field's digits, because others follow.</param>
    private void ReadField(Part part, bool isFixed)
    {
        var names = DateTimeFormatInfo.InvariantInfo;
        switch (part.Field)
        {
            case "AM" or "PM" or "A.M." or "P.M.":
                Set("PM", Name(part, part.Text.Length == 2 ? ["AM", "PM"] : ["A.M.", "P.M."]));
                break;
            case "AD" or "BC" or "A.D." or "B.C.":
                Set("BC", Name(part, part.Text.Length == 2 ? ["AD", "BC"] : ["A.D.", "B.C."]));
                break;
            case "Month" or "Mon" or "RM":
                Set("MM", 1 + Name(part, part.Field == "RM" ? DatePattern.RomanMonths
                    : part.Field == "Mon" ? names.AbbreviatedMonthNames : names.MonthNames));
                break;
            case "Day" or "Dy":
                Set("ID", ((Name(part, part.Field == "Dy" ? names.AbbreviatedDayNames : names.DayNames) + 6) % 7) + 1);
                break;
            case "TZH":
                // A minus may have been taken for a separator.
                var hasSign = text.AsSpan(_at) is ['+' or '-' or ' ', ..];
                _isWestOfUtc = hasSign ? text[_at++] == '-' : _skipped > 0 && text[_at - 1] == '-';
                Set("TZH", Number(part with { Digits = 2 }, isFixed));
                break;
            case "Y,YYY":
                var thousands = Number(part, isFixed: false);
                _at += text.AsSpan(_at) is [',', ..] ? 1 : throw Mismatch("no comma in Y,YYY");
                Set("YYYY", (thousands * 1000) + Number(part with { Digits = 3 }, isFixed: true));
                break;
            case not "FX":
                ReadNumber(part, isFixed);
                break;
        }
    }

    private void ReadNumber(Part part, bool isFixed)
    {
        var start = _at;
        var number = Number(part.Field is ['S', 'S', 'S', ..] ? part with { Digits = 5 } : part, isFixed);
        var digits = _at - start;
        var field = part.Field!;
        switch (field)
        {
            case "MS" or "US" or ['F', ..]:
                var micros = number * (long)Numeric.Power(6 - Math.Min(digits, field == "MS" ? 3 : 6));
                var unit = field[0] == 'F' ? (long)Numeric.Power(6 - part.Digits) : 1;
                Set(field == "MS" ? "MS" : "US", Times.Floor(micros + (unit / 2), unit));
                break;
            case ['Y', ..] or ['I', 'Y', ..] or "I":
                // A year of fewer than four digits is the one nearest to 2020.
                _hasShortYear = part.Digits < 4;
                var century = number switch
                {
                    < 70 or (>= 100 and < 520) => 2000,
                    < 100 => 1900,
                    _ => 1000,
                };
                Set("YYYY", _hasShortYear && digits < 4 ? number + century : number);
                break;
            default:
                Set(field switch { "HH12" => "HH", "SSSSS" => "SSSS", _ => field }, number);
                break;
        }
    }

    private long Number(Part part, bool isFixed)
    {
        while (_at < text.Length && char.IsWhiteSpace(text[_at]))
            _at++;
        var start = _at;
        var end = isFixed ? Math.Min(text.Length, _at + part.Digits) : text.Length;
        _at += text.AsSpan(_at) is ['+' or '-', ..] ? 1 : 0;
        while (_at < end && char.IsAsciiDigit(text[_at]))
            _at++;
        if (_at == start || !char.IsAsciiDigit(text[_at - 1]) || (isFixed && _at - start < part.Digits))
            throw Mismatch($"no number for {part.Text}");
        return int.TryParse(text.AsSpan(start.._at), CultureInfo.InvariantCulture, out var number) ? number
            : throw Times.FieldOutOfRange();
    }

    /// <summary>Reads the longest of some names, and returns its index.</summary>
    private int Name(Part part, string[] names)
    {
        var found = names
            .Where(name => name.Length > 0 && text.AsSpan(_at).StartsWith(name, StringComparison.OrdinalIgnoreCase))
            .MaxBy(name => name.Length) ?? throw Mismatch($"no name for {part.Text}");
        _at += found.Length;
        return Array.IndexOf(names, found);
    }

    private void Set(string field, long value)
    {
        if (!_values.TryAdd(field, value) && _values[field] != value)
            throw Mismatch($"two values for {field}");
    }

    private long Value(string field, long otherwise = 0) => _values.GetValueOrDefault(field, otherwise);

    /// <summary>As in PostgreSQL, a month or a day of 0 is the first.</summary>
    private long Days()
    {
        if (_values.TryGetValue("J", out var julian))
            return julian - Times.JulianDayOfEpoch;
        var year = Value("YYYY");
        if (_values.TryGetValue("CC", out var century) && (year == 0 || _hasShortYear))
            year = year == 0 ? (century * 100) - 99 : (century * 100) - ((100 - (year % 100)) % 100);
        else if (!_values.ContainsKey("YYYY"))
            throw Mismatch("no year");
        var first = Times.DaysOf(Value("BC") == 1 ? -year : year, 1, 1);
        if (Value("IW") + Value("IDDD") != 0)
        {
            var monday = first + 3 - (TimeFields.IsoDayOfWeek(Times.ToDateTime((first + 3) * Times.Day)) - 1);
            return monday - 1 + Value("IDDD", ((Value("IW") - 1) * 7) + Value("ID", 1));
        }
        var day = Value("W") != 0 ? ((Value("W") - 1) * 7) + 1 : Value("DD");
        var dayOfYear = Value("WW") != 0 ? ((Value("WW") - 1) * 7) + 1 : Value("DDD");
        if (dayOfYear == 0 || (day > 1 && Value("MM") > 1))
            return Times.DaysOf(year, Value("MM") == 0 ? 1 : Value("MM"), day == 0 ? 1 : day);
        return dayOfYear > 0 && first + dayOfYear - 1 <= Times.DaysOf(year, 12, 31) ? first + dayOfYear - 1
            : throw Times.FieldOutOfRange();
    }

    private long TimeOfDay()
    {
        var hour = Value("HH24", Value("HH", Value("SSSS") / 3600));
        if (_values.ContainsKey("HH") || _values.ContainsKey("PM"))
            hour = hour is >= 1 and <= 12 ? (hour % 12) + (12 * Value("PM"))
                : throw Mismatch($"hour {hour} is not of the 12-hour clock; use HH24");
        var second = Value("SS", Value("SSSS") % 60);
        var fraction = Value("MS") + Value("US");
        return hour < 24 && second < 60 && fraction is >= 0 and <= Times.Second
            ? Times.TimeOf(hour, Value("MI", Value("SSSS") / 60 % 60), (second * Times.Second) + fraction)
            : throw Times.FieldOutOfRange();
    }
}
