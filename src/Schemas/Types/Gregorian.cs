namespace Millrace.Schemas.Types;

/// <summary>Days since 1970 in the Gregorian calendar, for any year. It repeats every 400 years.</summary>
public static class Gregorian
{
    private const long DaysIn400Years = 146_097;

    /// <exception cref="FormatException">There is no such date.</exception>
    public static long DayOf(long year, long month, long day) =>
        TryDayOf(year, month, day) ?? throw new FormatException($"{year}-{month}-{day} is not a date");

    public static (long Year, int Month, int Day) DateOf(long day)
    {
        var cycles = Floor(day, DaysIn400Years);
        var (year, month, ofMonth) = DateOnly.FromDayNumber((int)(day - cycles * DaysIn400Years) + 719_162);
        return (year + cycles * 400, month, ofMonth);
    }

    public static long Floor(long number, long divisor) => number / divisor - (number % divisor < 0 ? 1 : 0);

    internal static long? TryDayOf(long year, long month, long day)
    {
        var cycles = Floor(year - 2000, 400);
        var within = (int)(year - cycles * 400);
        return month is < 1 or > 12 || day < 1 || day > DateTime.DaysInMonth(within, (int)month) ? null
            : (new DateTime(within, (int)month, (int)day) - DateTime.UnixEpoch).Days + cycles * DaysIn400Years;
    }
}
