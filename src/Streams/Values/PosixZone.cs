using System.Globalization;
using System.Text.RegularExpressions;

namespace Millrace.Streams.Values;

/// <summary>What a zone's clocks show at some time.</summary>
/// <param name="Offset">The microseconds east of UTC.</param>
internal readonly record struct ZonePeriod(long Offset, string Abbreviation);

/// <summary>Reads zones in POSIX's form, such as UTC+3 or CET-1CEST,M3.5.0,M10.5.0/3. Offsets count westward.</summary>
internal static partial class PosixZone
{
    private const string Clock = "[-+]?(1[0-5][0-9]|16[0-7]|[0-9]{1,2})(:[0-5]?[0-9]){0,2}";
    private const string DayOfYear = "(3[0-5][0-9]|36[0-5]|[12]?[0-9]{1,2})";
    private const string Change = $@"(M(1[0-2]|[1-9])\.[1-5]\.[0-6]|J?{DayOfYear})(/{Clock})?";

    /// <summary>Without rules, PostgreSQL takes those of the United States.</summary>
    private const string DefaultStart = "M3.2.0", DefaultEnd = "M11.1.0";

    /// <summary>Returns the period of each instant; null if the name has another form.</summary>
    /// <param name="isFixed">Whether it has no summer time.</param>
    public static Func<long, ZonePeriod>? Parse(string name, out bool isFixed)
    {
        var match = Form().Match(name.ToUpperInvariant());
        isFixed = Part("summer") is null;
        if (Part("west") is not { } west)
            return null;
        var standard = new ZonePeriod(-Micros(west), match.Groups["name"].Value);
        if (Part("summer") is not { } abbreviation)
            return _ => standard;
        var summer = new ZonePeriod(
            Part("summerWest") is { } given ? -Micros(given) : standard.Offset + Times.Hour, abbreviation);
        var start = ChangeOf(Part("start") ?? DefaultStart);
        var end = ChangeOf(Part("end") ?? DefaultEnd);
        return instant =>
        {
            var year = Times.ToDateTime(Times.Clamp(instant + standard.Offset)).Year;
            var from = start(year) - standard.Offset;
            var to = end(year) - summer.Offset;
            var isSummer = from < to ? instant >= from && instant < to : instant >= from || instant < to;
            return isSummer ? summer : standard;
        };

        string? Part(string group) => match.Groups[group] is { Success: true } it ? it.Value : null;
    }

    private static int Number(string digits) => int.Parse(digits, CultureInfo.InvariantCulture);

    private static long Micros(string clock) => (clock[0] == '-' ? -1 : 1) * clock.TrimStart('-', '+').Split(':')
        .Zip([Times.Hour, Times.Minute, Times.Second], (count, unit) => Number(count) * unit).Sum();

    /// <summary>Returns the local time of a change in each year.</summary>
    private static Func<int, long> ChangeOf(string rule)
    {
        const int FirstOfMarch = 60;
        var parts = rule.Split('/');
        var time = parts is [_, var clock] ? Micros(clock) : 2 * Times.Hour;
        var numbers = Array.ConvertAll(parts[0].TrimStart('M', 'J').Split('.'), Number);
        return year => time + (Times.Day * rule[0] switch
        {
            'M' => Weekday(year, month: numbers[0], week: numbers[1], weekday: numbers[2]),
            'J' when numbers[0] >= FirstOfMarch => Times.DaysOf(year, 3, 1) + numbers[0] - FirstOfMarch,
            'J' => Times.DaysOf(year, 1, 1) + numbers[0] - 1,
            _ => Times.DaysOf(year, 1, 1) + numbers[0],
        });
    }

    /// <summary>The fifth week is the month's last.</summary>
    private static long Weekday(int year, int month, int week, int weekday)
    {
        var day = 1 + ((weekday - (int)new DateOnly(year, month, 1).DayOfWeek + 7) % 7) + (7 * (week - 1));
        return Times.DaysOf(year, month, day > DateTime.DaysInMonth(year, month) ? day - 7 : day);
    }

    [GeneratedRegex($@"\A(<(?<name>[^>]*)>|(?<name>[A-Z]*))(?<west>{Clock})"
        + $@"((<(?<summer>[^>]+)>|(?<summer>[A-Z]+))(?<summerWest>{Clock})?"
        + $@"(,(?<start>{Change}),(?<end>{Change}))?)?\z")]
    private static partial Regex Form();
}
