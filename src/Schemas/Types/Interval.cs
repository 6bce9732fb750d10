using System.Globalization;
using System.Text.RegularExpressions;
using Millrace.Schemas.Data;

namespace Millrace.Schemas.Types;

/// <summary>Months, days and a time, each with its own sign. None of them is converted to another.</summary>
public readonly partial record struct Interval(long Months, long Days, Int128 Nanos)
{
    /// <summary>1 for infinity, -1 for minus infinity, and 0 for all other values.</summary>
    public int Infinity => this == Infinite(1) ? 1 : this == Infinite(-1) ? -1 : 0;

    /// <summary>PostgreSQL and Debezium give infinity as the extreme of each part.</summary>
    public static Interval Infinite(int sign) => sign < 0
        ? new(int.MinValue, int.MinValue, (Int128)long.MinValue * 1000)
        : new(int.MaxValue, int.MaxValue, (Int128)long.MaxValue * 1000);

    /// <summary>ISO 8601 with all parts, as Debezium writes it; or infinity.</summary>
    public override string ToString()
    {
        if (Infinity != 0)
            return Infinity < 0 ? "-infinity" : "infinity";
        var (minutes, rest) = Int128.DivRem(Nanos, 60 * Temporal.NanosPerSecond);
        return string.Create(CultureInfo.InvariantCulture,
            $"P{Months / 12}Y{Months % 12}M{Days}DT{minutes / 60}H{minutes % 60}M{(long)rest / 1e9m:0.#########}S");
    }

    internal static Interval Parse(string text)
    {
        if (Pattern().Match(text) is not { Success: true } match)
            throw new FormatException("the value is not an interval in ISO 8601");
        var sign = text[0] == '-' ? -1 : 1;
        return Of(name => match.Groups[name] is { Success: true } part
            ? sign * decimal.Parse(part.Value, CultureInfo.InvariantCulture) : 0);
    }

    /// <summary>Reads the struct of time.precision.mode=structured.</summary>
    internal static Interval OfParts(Struct parts) => Of(name => parts[name].IsNull ? 0 : parts[name].AsInt64);

    private static Interval Of(Func<string, decimal> part) => new(
        (long)(part("years") * 12 + part("months")),
        (long)(part("weeks") * 7 + part("days")),
        (Int128)((part("hours") * 3600 + part("minutes") * 60 + part("seconds")) * 1e9m + part("nanos")));

    [GeneratedRegex(@"\A-?P(?=.)((?<years>-?[0-9]{1,15})Y)?((?<months>-?[0-9]{1,15})M)?((?<weeks>-?[0-9]{1,15})W)?"
        + @"((?<days>-?[0-9]{1,15})D)?(T((?<hours>-?[0-9]{1,15})H)?((?<minutes>-?[0-9]{1,15})M)?"
        + @"((?<seconds>-?[0-9]{1,15}(\.[0-9]{1,9})?)S)?)?\z")]
    private static partial Regex Pattern();
}
