using Millrace.Schemas.Types;

namespace Millrace.Schemas.Converters;

/// <summary>
/// Days since 1970 as Java's GregorianCalendar counts them: Julian before 15 October 1582, and for any year. .NET's
/// calendars end at 9999, which a time in microseconds exceeds when it is read as milliseconds.
/// </summary>
internal static class JavaCalendar
{
    private const long FirstGregorianDay = -141_427;

    /// <summary>The day of a date. Month and day may be out of range and then carry over; 0 is the year 1 BC.</summary>
    public static long DayOf(long year, long month, long day)
    {
        // Years begin in March here, so that the leap day is the last one.
        var months = year * 12 + month - 3;
        year = Gregorian.Floor(months, 12);
        var julian = year * 365 + Gregorian.Floor(year, 4) + (153 * (months - year * 12) + 2) / 5 + day - 719_471;
        var gregorian = julian - Gregorian.Floor(year, 100) + Gregorian.Floor(year, 400) + 2;
        return gregorian >= FirstGregorianDay ? gregorian : julian;
    }

    public static (long Year, int Month, int Day) DateOf(long day)
    {
        var year = 1972 + (long)(day / (day < FirstGregorianDay ? 365.25 : 365.2425));
        while (DayOf(year, 1, 1) > day)
            year--;
        var month = 12;
        while (DayOf(year, month, 1) > day)
            month--;
        var ofMonth = (int)(day - DayOf(year, month, 1)) + 1;
        return (year, month, (year, month) == (1582, 10) && day >= FirstGregorianDay ? ofMonth + 10 : ofMonth);
    }
}
