using System.Globalization;
using System.Text;
using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

/// <summary>A pattern of to_char, to_timestamp and to_date. A letter that starts no known field is refused.</summary>
internal sealed class DatePattern
{
    /// <summary>PostgreSQL pads the names of months and days to the longest.</summary>
    private const int NameWidth = 9;

    /// <summary>A field comes before those that are a prefix of it.</summary>
    private static readonly Field[] Fields =
    [
        new("YYYY", "yyyy", 4, it => it.Year), new("YY", null, 2, it => it.Year % 100),
        new("IYYY", null, 4, ISOWeek.GetYear), new("IW", null, 2, ISOWeek.GetWeekOfYear),
        new("ID", null, 1, it => (((int)it.DayOfWeek + 6) % 7) + 1), new("Q", null, 1, it => (it.Month + 2) / 3),
        new("Month", "MMMM", NameWidth), new("Mon", "MMM"), new("MM", "M", 2, it => it.Month),
        new("WW", null, 2, it => (it.DayOfYear + 6) / 7), new("Day", "dddd", NameWidth), new("Dy", "ddd"),
        new("DDD", null, 3, it => it.DayOfYear), new("DD", "d", 2, it => it.Day),
        new("D", null, 1, it => (int)it.DayOfWeek + 1), new("HH24", "H", 2, it => it.Hour),
        new("HH12", "h", 2, HourOf12), new("HH", "h", 2, HourOf12), new("MI", "m", 2, it => it.Minute),
        new("SSSSS", null, 1, SecondOfDay), new("SSSS", null, 1, SecondOfDay), new("SS", "s", 2, it => it.Second),
        new("MS", "FFF", 3, it => it.Millisecond),
        new("US", "FFFFFF", 6, it => (it.Millisecond * 1000) + it.Microsecond), new("AM", "tt"), new("PM", "tt"),
    ];

    /// <summary>Each field as it is spelt, or a literal. FM before a field turns its padding off.</summary>
    private readonly List<(Field? Field, string Text, bool IsPadded)> _parts = [];
    private readonly string _text;
    private string? _parser;

    /// <exception cref="SqlException">The pattern has an unknown field.</exception>
    public DatePattern(string pattern)
    {
        _text = pattern;
        for (var (at, isQuoted) = (0, false); at < pattern.Length;)
        {
            if (pattern[at] == '"')
            {
                isQuoted = !isQuoted;
                at++;
                continue;
            }
            var isLiteral = isQuoted || !char.IsAsciiLetter(pattern[at]);
            var isPadded = isLiteral || !Has(at, "FM");
            var start = isPadded ? at : at + 2;
            var field = isLiteral ? null : Array.Find(Fields, it => Has(start, it.Name))
                ?? throw Refused($"The fields are {string.Join(", ", Fields.Select(it => it.Name))}. "
                    + "Put other letters in double quotes.");
            at = start + (field?.Name.Length ?? 1);
            _parts.Add((field, pattern[start..at], isPadded));
        }

        bool Has(int at, string name) => pattern.AsSpan(at).StartsWith(name.ToUpperInvariant())
            || pattern.AsSpan(at).StartsWith(name.ToLowerInvariant()) || pattern.AsSpan(at).StartsWith(name);
    }

    public string Format(DateTime time)
    {
        var result = new StringBuilder();
        foreach (var (field, text, isPadded) in _parts)
        {
            if (field?.Number is { } number)
            {
                var width = isPadded || field.Name is "MS" or "US" ? field.Width : 0;
                result.Append(number(time).ToString(CultureInfo.InvariantCulture).PadLeft(width, '0'));
                continue;
            }
            var name = field is null ? text
                : time.ToString(field.DotNet, CultureInfo.InvariantCulture).PadRight(isPadded ? field.Width : 0);
            if (field is not null && char.IsLower(text[0]))
                result.Append(name.ToLowerInvariant());
            else if (field is not null && char.IsUpper(text[1]))
                result.Append(name.ToUpperInvariant());
            else
                result.Append(name);
        }
        return result.ToString();
    }

    /// <summary>Returns the microseconds since 1970. The text must have the pattern's separators.</summary>
    public long Parse(string text) => DateTime.TryParseExact(text, _parser ??= Parser(), CultureInfo.InvariantCulture,
        DateTimeStyles.AllowWhiteSpaces, out var time) ? Times.Of(time)
        : throw new SqlException(SqlState.InvalidDateTime, $"the text does not match the date pattern \"{_text}\"");

    private static int HourOf12(DateTime time) => ((time.Hour + 11) % 12) + 1;

    private static int SecondOfDay(DateTime time) => (int)time.TimeOfDay.TotalSeconds;

    /// <summary>Without a year .NET would use the clock's. A repeated field is a Java pattern, whose mm is minutes.
    /// </summary>
    private string Parser()
    {
        var fields = _parts.Select(part => part.Field).OfType<Field>().ToList();
        var isParsable = fields.Contains(Fields[0]) && fields.Distinct().Count() == fields.Count
            && fields.All(field => field.DotNet is not null);
        var parts = _parts.Select(part => part switch
        {
            { Field: { } field } => field.DotNet + "''",
            { Text: " " } => " ",
            _ => $@"\{part.Text}",
        });
        return isParsable ? string.Concat(parts)
            : throw Refused("To parse a time, it needs YYYY, and can have each of these once: "
                + $"{string.Join(", ", Fields.Skip(1).Where(it => it.DotNet is not null).Select(it => it.Name))}.");
    }

    private SqlException Refused(string hint) => SqlException.Unsupported($"the date pattern \"{_text}\"", hint: hint);

    /// <param name="DotNet">The field in a format of .NET; null if it cannot be parsed.</param>
    /// <param name="Number">Null for a name.</param>
    private sealed record Field(string Name, string? DotNet, int Width = 0, Func<DateTime, int>? Number = null);
}
