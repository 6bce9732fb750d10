using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Millrace.Schemas.Types;

namespace Millrace.Schemas.Converters;

/// <summary>A pattern of Java's SimpleDateFormat, in UTC and US English, lenient as Kafka uses it. Immutable.</summary>
public sealed partial class JavaDateFormat
{
    private const string Letters = "GyYMLwWDdFEuaHkKhmsSzZX";
    private const char Literal = '\0';
    private const long DayMs = 86_400_000;
    private static readonly DateTimeFormatInfo Names = DateTimeFormatInfo.InvariantInfo;
    private readonly List<(char Letter, string Text)> _parts = [];

    /// <exception cref="FormatException">It is not such a pattern.</exception>
    public JavaDateFormat(string pattern)
    {
        foreach (var text in Token().Matches(pattern).Select(token => token.Value))
        {
            if (text == "'" || (char.IsAsciiLetter(text[0]) && (!Letters.Contains(text[0]) || text.Contains("XXXX"))))
                throw new FormatException(text == "'" ? "a quote is not closed" : $"{text} is not a pattern letter");
            _parts.Add(char.IsAsciiLetter(text[0]) ? (text[0], text)
                : (Literal, (text[0] == '\'' && text != "''" ? text[1..^1] : text).Replace("''", "'")));
        }
    }

    public string Format(long ms)
    {
        var days = Gregorian.Floor(ms, DayMs);
        var output = new StringBuilder();
        foreach (var (letter, text) in _parts)
            output.Append(letter == Literal ? text : Part(letter, text.Length, days, ms - days * DayMs));
        return output.ToString();
    }

    /// <summary>Milliseconds since 1970; null if the text does not match. Text after the pattern is ignored.</summary>
    public long? Parse(string text)
    {
        var read = new Dictionary<char, long>();
        var rest = text.AsSpan();
        for (var i = 0; i < _parts.Count; i++)
        {
            var (letter, part) = _parts[i];
            if (letter == Literal)
            {
                if (!rest.StartsWith(part, StringComparison.Ordinal))
                    return null;
                rest = rest[part.Length..];
                continue;
            }
            rest = rest.TrimStart(" \t");
            // Only a number that another number follows directly has a fixed width.
            var width = i + 1 < _parts.Count && IsNumber(_parts[i + 1]) ? part.Length : rest.Length;
            if ((IsNumber(_parts[i]) ? Number(ref rest, part, width) : Word(ref rest, letter)) is not { } value)
                return null;
            read[letter switch { 'L' => 'M', 'z' or 'X' => 'Z', _ => letter }] = value;
        }
        return read.Keys.Any("YwW".Contains) ? null : Milliseconds(read);
    }

    private static string Part(char letter, int width, long days, long time)
    {
        var weekday = (int)((days % 7 + 11) % 7);
        // A week runs from Sunday to Saturday, and belongs to the year of its Saturday.
        var shown = letter is 'Y' or 'w' ? days + 6 - weekday : days;
        var (year, month, day) = JavaCalendar.DateOf(shown);
        var (hour, ofYear, ofEra) =
            (time / 3_600_000, shown - JavaCalendar.DayOf(year, 1, 1), year > 0 ? year : 1 - year);
        return letter switch
        {
            'G' => year > 0 ? "AD" : "BC",
            'M' or 'L' when width > 2 => (width > 3 ? Names.MonthNames : Names.AbbreviatedMonthNames)[month - 1],
            'E' => (width > 3 ? Names.DayNames : Names.AbbreviatedDayNames)[weekday],
            'a' => hour < 12 ? "AM" : "PM",
            'z' => width > 3 ? "Coordinated Universal Time" : "UTC",
            'Z' => "+0000",
            'X' => "Z",
            _ => (letter switch
            {
                'y' or 'Y' => width == 2 ? ofEra % 100 : ofEra,
                'M' or 'L' => month,
                'w' => ofYear / 7 + 1,
                'W' => (day + 12 - weekday) / 7,
                'D' => ofYear + 1,
                'd' => day,
                'F' => (day + 6) / 7,
                'u' => (weekday + 6) % 7 + 1,
                'H' => hour,
                'k' => (hour + 23) % 24 + 1,
                'K' => hour % 12,
                'h' => (hour + 11) % 12 + 1,
                'm' => time / 60_000 % 60,
                's' => time / 1000 % 60,
                _ => time % 1000,
            }).ToString(CultureInfo.InvariantCulture).PadLeft(width, '0'),
        };
    }

    private static bool IsNumber((char Letter, string Text) part) =>
        part.Letter is 'M' or 'L' ? part.Text.Length < 3 : !"\0GEazZX".Contains(part.Letter);

    private static long? Number(ref ReadOnlySpan<char> rest, string part, int width)
    {
        var digits = rest[..Math.Min(width, rest.Length)];
        if (digits.IndexOfAnyExceptInRange('0', '9') is var end and >= 0)
            digits = digits[..end];
        if (!int.TryParse(digits, CultureInfo.InvariantCulture, out var number))
            return null;
        rest = rest[digits.Length..];
        if (part is not ("y" or "yy") || digits.Length != 2)
            return number;
        var earliest = DateTime.UtcNow.Year - 80;
        return earliest + (number - earliest % 100 + 100) % 100;
    }

    private static long? Word(ref ReadOnlySpan<char> rest, char letter)
    {
        if (letter is 'z' or 'Z' or 'X')
        {
            var zone = Zone().Match(rest.ToString());
            rest = rest[zone.Length..];
            var minutes = int.Parse("0" + zone.Groups["h"], CultureInfo.InvariantCulture) * 60
                + int.Parse("0" + zone.Groups["m"], CultureInfo.InvariantCulture);
            return !zone.Success ? null : zone.Value.Contains('-') ? -minutes : minutes;
        }
        string[] words = letter switch
        {
            'G' => ["BC", "AD"],
            'a' => ["AM", "PM"],
            'E' => [.. Names.DayNames, .. Names.AbbreviatedDayNames],
            _ => [.. Names.MonthNames[..12], .. Names.AbbreviatedMonthNames[..12]],
        };
        for (var i = 0; i < words.Length; i++)
        {
            if (!rest.StartsWith(words[i], StringComparison.OrdinalIgnoreCase))
                continue;
            rest = rest[words[i].Length..];
            return letter is 'M' or 'L' ? i % 12 + 1 : i;
        }
        return null;
    }

    private static long Milliseconds(Dictionary<char, long> read)
    {
        var year = Of('G', 1) == 1 ? Of('y', 1970) : 1 - Of('y', 1970);
        var days = JavaCalendar.DayOf(year, Of('M', 1), Of('d', Of('D', 1)));
        var hour = Of('H', read.TryGetValue('k', out var k) ? k % 24 : Of('K', Of('h', 0) % 12) + 12 * Of('a', 0));
        return days * DayMs + ((hour * 60 + Of('m', 0) - Of('Z', 0)) * 60 + Of('s', 0)) * 1000 + Of('S', 0);

        long Of(char letter, long standard) => read.GetValueOrDefault(letter, standard);
    }

    [GeneratedRegex("''|'(?>[^']|'')*'|([a-zA-Z])\\1*|[^a-zA-Z']+|'")]
    private static partial Regex Token();

    [GeneratedRegex(@"\A((GMT|UTC)?[+-](?<h>[0-9]{2})(:?(?<m>[0-9]{2}))?|Z|UTC|GMT)")]
    private static partial Regex Zone();
}
