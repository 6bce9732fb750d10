using System.Globalization;
using System.Text;
using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

/// <summary>A pattern of to_char, to_timestamp and to_date. A character that starts no field is a literal.</summary>
internal sealed class DatePattern
{
    /// <summary>PostgreSQL pads the names of months and days to the longest.</summary>
    private const int NameWidth = 9;

    private static readonly ZonePeriod NoZone = new(0, "");

    /// <summary>The fields and their digits. A field comes before those that are a prefix of it.</summary>
    private static readonly (string Name, int Digits)[] Fields =
    [
        ("A.D.", 0), ("A.M.", 0), ("AD", 0), ("AM", 0), ("B.C.", 0), ("BC", 0), ("CC", 2), ("Day", 0), ("DDD", 3),
        ("DD", 2), ("Dy", 0), ("D", 1), ("FF1", 1), ("FF2", 2), ("FF3", 3), ("FF4", 4), ("FF5", 5), ("FF6", 6),
        ("FX", 0), ("HH24", 2), ("HH12", 2), ("HH", 2), ("IDDD", 3), ("ID", 1), ("IW", 2), ("IYYY", 4), ("IYY", 3),
        ("IY", 2), ("I", 1), ("J", 1), ("MI", 2), ("MM", 2), ("Month", 0), ("Mon", 0), ("MS", 3), ("OF", 0),
        ("P.M.", 0), ("PM", 0), ("Q", 1), ("RM", 0), ("SSSSS", 1), ("SSSS", 1), ("SS", 2), ("TZH", 0), ("TZM", 2),
        ("TZ", 0), ("US", 6), ("WW", 2), ("W", 1), ("Y,YYY", 4), ("YYYY", 4), ("YYY", 3), ("YY", 2), ("Y", 1),
    ];

    public DatePattern(string pattern)
    {
        for (var (at, isQuoted) = (0, false); at < pattern.Length;)
        {
            var hasPrefix = !isQuoted && (Has(at, "FM") || Has(at, "TM"));
            var start = hasPrefix ? at + 2 : at;
            if (!isQuoted && Array.Find(Fields, it => Has(start, it.Name)) is { Name: not null } field)
            {
                at = start + field.Name.Length;
                var suffix = Has(at, "TH") || Has(at, "SP") ? pattern.Substring(at, 2) : "";
                Parts.Add(new(pattern[start..at], field.Name, field.Digits, !hasPrefix, suffix));
                at += suffix.Length;
                continue;
            }
            at = start;
            if (pattern.AsSpan(at) is ['"', ..])
            {
                isQuoted = !isQuoted;
                at++;
            }
            else if (at < pattern.Length)
            {
                at += pattern.AsSpan(at) is ['\\', var next, ..] && (isQuoted || next == '"') ? 1 : 0;
                Parts.Add(new($"{pattern[at++]}") { IsQuoted = isQuoted });
            }
        }

        bool Has(int at, string name) => pattern.AsSpan(at).StartsWith(name.ToUpperInvariant())
            || pattern.AsSpan(at).StartsWith(name.ToLowerInvariant()) || pattern.AsSpan(at).StartsWith(name);
    }

    public static string[] RomanMonths { get; } = [.. Enumerable.Range(1, 12).Select(NumberPattern.Roman)];

    public List<Part> Parts { get; } = [];

    /// <summary>Returns null for an infinite time.</summary>
    /// <param name="zone">Null if the time is local already.</param>
    public string? Format(long micros, SqlTimeZone? zone)
    {
        if (!Times.IsFinite(micros))
            return null;
        var period = zone?.PeriodAt(micros) ?? NoZone;
        var time = Times.ToDateTime(micros + period.Offset);
        return Format(new Moment(time.Year, time.Month, time.Day, time.TimeOfDay.Ticks / 10, time, period));
    }

    public string Format(SqlInterval span) =>
        Format(new Moment(span.Months / 12, span.Months % 12, span.Days, span.Micros, null, NoZone));

    private static long? NumberOf(string field, Moment at) => field switch
    {
        "HH24" => at.Micros / Times.Hour,
        "HH" or "HH12" => at.Micros / Times.Hour % 12 is not 0 and var hour ? hour : 12,
        "MI" => at.Micros % Times.Hour / Times.Minute,
        "SS" => at.Micros % Times.Minute / Times.Second,
        "SSSS" or "SSSSS" => at.Micros / Times.Second,
        "MS" => at.Micros % Times.Second / 1000,
        "US" => at.Micros % Times.Second,
        ['F', 'F', var digits] => at.Micros % Times.Second / (long)Numeric.Power('6' - digits),
        "YYYY" or "Y,YYY" => at.Year,
        ['Y', ..] => at.Year % (long)Numeric.Power(field.Length),
        "MM" => at.Month,
        "DD" => at.Day,
        "DDD" => at.Time?.DayOfYear ?? ((((at.Year * 12L) + at.Month) * SqlInterval.DaysPerMonth) + at.Day),
        "D" => (int)at.Date.DayOfWeek + 1,
        "W" => (at.Date.Day + 6) / 7,
        "WW" => (at.Date.DayOfYear + 6) / 7,
        "Q" => (at.Date.Month + 2) / 3,
        "CC" => (at.Date.Year + 99) / 100,
        "J" => (Times.Of(at.Date.Date) / Times.Day) + Times.JulianDayOfEpoch,
        "ID" => TimeFields.IsoDayOfWeek(at.Date),
        "IW" => ISOWeek.GetWeekOfYear(at.Date),
        "IDDD" => ((ISOWeek.GetWeekOfYear(at.Date) - 1) * 7) + TimeFields.IsoDayOfWeek(at.Date),
        ['I', ..] => ISOWeek.GetYear(at.Date) % (long)Numeric.Power(field.Length),
        "TZM" => Math.Abs(at.Zone.Offset) % Times.Hour / Times.Minute,
        _ => null,
    };

    private static string NameOf(Part part, Moment at)
    {
        var names = DateTimeFormatInfo.InvariantInfo;
        var isAfternoon = at.Micros / Times.Hour % 24 >= 12;
        return part.Field switch
        {
            "AM" or "PM" => isAfternoon ? "PM" : "AM",
            "A.M." or "P.M." => isAfternoon ? "P.M." : "A.M.",
            "AD" or "BC" => "AD",
            "A.D." or "B.C." => "A.D.",
            "Month" => names.GetMonthName(at.Date.Month).PadRight(part.IsPadded ? NameWidth : 0),
            "Mon" => names.GetAbbreviatedMonthName(at.Date.Month),
            "Day" => names.GetDayName(at.Date.DayOfWeek).PadRight(part.IsPadded ? NameWidth : 0),
            "Dy" => names.GetAbbreviatedDayName(at.Date.DayOfWeek),
            "RM" => RomanMonths[at.Date.Month - 1].PadRight(part.IsPadded ? 4 : 0),
            "TZ" => at.Zone.Abbreviation,
            "OF" => Offset(Times.Minute) is var text && !part.IsPadded && text[1] == '0' ? text.Remove(1, 1) : text,
            "TZH" => Offset(Times.Second).Split(':')[0],
            _ => "",
        };

        string Offset(long unit) => SqlTimeZone.OffsetText(at.Zone.Offset / unit * unit);
    }

    private string Format(Moment at)
    {
        var result = new StringBuilder();
        foreach (var part in Parts)
        {
            if (part.Field is null)
            {
                result.Append(part.Text);
            }
            else if (NumberOf(part.Field, at) is { } number)
            {
                var isPadded = part.IsPadded || part.Field is "MS" or "US" or "TZM" or ['F', ..];
                var width = !isPadded ? 1 : number < 0 && part.Field == "DD" ? part.Digits - 1 : part.Digits;
                var digits = number.ToString(
                    part.Field == "Y,YYY" ? "0,000" : $"D{width}", CultureInfo.InvariantCulture);
                result.Append(digits).Append(NumberPattern.Ordinal(digits, part.Suffix));
            }
            else
            {
                var name = NameOf(part, at);
                result.Append(char.IsLower(part.Text[0]) ? name.ToLowerInvariant()
                    : char.IsUpper(part.Text[1]) ? name.ToUpperInvariant() : name);
            }
        }
        return result.ToString();
    }

    /// <param name="Text">The field as it is spelt, or one character.</param>
    /// <param name="Field">Null for a literal.</param>
    /// <param name="Digits">0 unless the field is a number.</param>
    /// <param name="IsPadded">False after FM.</param>
    /// <param name="Suffix">TH for an ordinal number.</param>
    public sealed record Part(
        string Text, string? Field = null, int Digits = 0, bool IsPadded = true, string Suffix = "")
    {
        public bool IsQuoted { get; init; }
    }

    /// <param name="Time">Null for an interval.</param>
    private readonly record struct Moment(int Year, int Month, int Day, long Micros, DateTime? Time, ZonePeriod Zone)
    {
        public DateTime Date => Time ?? throw new SqlException(
            SqlState.InvalidDateTime, "the pattern has a field of the calendar, which an interval lacks");
    }
}
