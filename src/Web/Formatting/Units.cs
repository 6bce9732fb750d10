using System.Globalization;

namespace Millrace.Web.Formatting;

/// <summary>Formats numbers with their units for display.</summary>
internal static class Units
{
    /// <summary>A setting above this value (28,000 years in milliseconds) is shown as "no limit".</summary>
    private const long MaxMs = 900_000_000_000_000;

    private static readonly string[] Sizes = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];

    public static string Count(long number) => number.ToString("N0", CultureInfo.InvariantCulture);

    /// <summary>Formats a count with its noun: "1 record", "2 records".</summary>
    public static string Count(long number, string one, string? many = null) =>
        $"{Count(number)} {(number == 1 ? one : many ?? one + "s")}";

    public static string Bytes(double bytes)
    {
        var unit = 0;
        for (; Math.Abs(bytes) >= 1024 && unit < Sizes.Length - 1; unit++)
            bytes /= 1024;
        return unit == 0 || bytes >= 100 ? $"{bytes:N0} {Sizes[unit]}" : $"{bytes:0.0} {Sizes[unit]}";
    }

    public static string RecordsPerSecond(double rate) => PerSecond(rate, "records");

    /// <summary>Formats a rate: "4.1 records/s".</summary>
    public static string PerSecond(double rate, string unit) =>
        rate is > 0 and < 10 ? $"{rate:0.0} {unit}/s" : $"{rate:N0} {unit}/s";

    /// <summary>Formats a duration in its two largest units: "2 d 3 h", "4 min 5 s", "120 ms".</summary>
    public static string Duration(TimeSpan time)
    {
        if (time < TimeSpan.FromSeconds(1))
            return $"{Math.Max(0, (long)time.TotalMilliseconds)} ms";
        (long Count, string Unit)[] parts =
            [((long)time.TotalDays, "d"), (time.Hours, "h"), (time.Minutes, "min"), (time.Seconds, "s")];
        return string.Join(' ', parts.SkipWhile(part => part.Count == 0).Take(2).Where(part => part.Count > 0)
            .Select(part => $"{part.Count} {part.Unit}"));
    }

    /// <summary>Formats a lag: "0 s", "0.4 s", "12 s", "4 min 5 s".</summary>
    public static string Seconds(double seconds) =>
        seconds < 10 ? $"{Math.Max(0, seconds):0.#} s" : Duration(TimeSpan.FromSeconds(seconds));

    public static string Time(DateTimeOffset time) =>
        time.ToString("yyyy-MM-dd HH:mm:ss.fff", CultureInfo.InvariantCulture);

    /// <summary>
    /// Formats a setting's value by the unit suffix of its name (.ms or .bytes); null if it has none.
    /// </summary>
    public static string? OfSetting(string name, string? value)
    {
        var isTime = name.EndsWith(".ms", StringComparison.Ordinal);
        if (!long.TryParse(value, out var number) || !(isTime || name.EndsWith(".bytes", StringComparison.Ordinal)))
            return null;
        return number == -1 || number > MaxMs ? "no limit" : number < 0 ? null
            : isTime ? Duration(TimeSpan.FromMilliseconds(number)) : Bytes(number);
    }
}
