using System.Globalization;
using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

/// <summary>The calendar behind extract, date_trunc and age. An extracted field is a numeric.</summary>
internal static class TimeFields
{
    public static Datum OfTimestamp(TimeUnit unit, long micros, SqlType type)
    {
        if (!Times.IsFinite(micros))
            return !Grows(unit) ? default : throw SqlException.Unsupported(
                "an infinite numeric", hint: "Use date_part, or test the time with isfinite.");
        var sinceMidnight = micros - Times.Floor(micros, Times.Day);
        if (unit < TimeUnit.Day)
            return OfTime(unit, sinceMidnight);
        if (unit == TimeUnit.Epoch)
            return Datum.OfScaled(micros, 6);
        if (unit == TimeUnit.Julian)
            return Numeric.Add(Whole(((micros - sinceMidnight) / Times.Day) + Times.JulianDayOfEpoch),
                Numeric.Divide(Whole(sinceMidnight), Whole(Times.Day)));
        var time = Times.ToDateTime(micros);
        return Whole(unit switch
        {
            TimeUnit.Day => time.Day,
            TimeUnit.Week => ISOWeek.GetWeekOfYear(time),
            TimeUnit.Month => time.Month,
            TimeUnit.Quarter => (time.Month + 2) / 3,
            TimeUnit.Year => time.Year,
            TimeUnit.Decade => time.Year / 10,
            TimeUnit.Century => (time.Year + 99) / 100,
            TimeUnit.Millennium => (time.Year + 999) / 1000,
            TimeUnit.Dow => (int)time.DayOfWeek,
            TimeUnit.IsoDow => IsoDayOfWeek(time),
            TimeUnit.Doy => time.DayOfYear,
            TimeUnit.IsoYear => ISOWeek.GetYear(time),
            _ => type.Kind == TypeKind.TimestampTz ? 0 : throw unit.NotFor(type),
        });
    }

    /// <summary>Whether a field grows with the time, and so is infinite if that is.</summary>
    public static bool Grows(TimeUnit unit) =>
        unit is (>= TimeUnit.Year and <= TimeUnit.Epoch) or TimeUnit.IsoYear or TimeUnit.Julian;

    public static Datum OfInstant(string field, long instant, SqlTimeZone zone)
    {
        var unit = TimeUnits.Parse(field);
        if (unit != TimeUnit.Timezone || !Times.IsFinite(instant))
            return OfTimestamp(unit, unit == TimeUnit.Epoch ? instant : zone.LocalOf(instant), SqlType.TimestampTz);
        var offset = zone.PeriodAt(instant).Offset;
        return Whole(field.ToLowerInvariant() switch
        {
            "timezone" => offset / Times.Second,
            "timezone_h" or "timezone_hour" => offset / Times.Hour,
            _ => offset % Times.Hour / Times.Minute,
        });
    }

    public static Datum OfTime(TimeUnit unit, long micros) => unit switch
    {
        TimeUnit.Microsecond => Whole(micros % Times.Minute),
        TimeUnit.Millisecond => Datum.OfScaled(micros % Times.Minute, 3),
        TimeUnit.Second => Datum.OfScaled(micros % Times.Minute, 6),
        TimeUnit.Minute => Whole(micros % Times.Hour / Times.Minute),
        TimeUnit.Hour => Whole(micros / Times.Hour),
        TimeUnit.Epoch => Datum.OfScaled(micros, 6),
        _ => throw unit.NotFor(SqlType.Time),
    };

    public static Datum OfInterval(TimeUnit unit, SqlInterval span) => unit switch
    {
        < TimeUnit.Day => OfTime(unit, span.Micros),
        TimeUnit.Day => Whole(span.Days),
        TimeUnit.Month => Whole(span.Months % 12),
        TimeUnit.Quarter => Whole((span.Months % 12 / 3) + 1),
        _ when unit.Months() is { } months => Whole(span.Months / months),

        // A year has 365.25 days here, which is 126 hours more than twelve months of 30 days.
        TimeUnit.Epoch => Datum.Of(new Numeric(span.Length + ((Int128)(span.Months / 12) * 126 * Times.Hour), 6)),
        _ => throw unit.NotFor(SqlType.Interval),
    };

    public static long Truncate(TimeUnit unit, long micros)
    {
        if (!Times.IsFinite(micros))
            return micros;
        if (unit <= TimeUnit.Day)
            return Times.Floor(micros, unit.Length()!.Value);
        var time = Times.ToDateTime(micros);
        if (unit == TimeUnit.Week)
            return Times.Of(time.Date.AddDays(1 - IsoDayOfWeek(time)));

        // Centuries and millennia begin in a year that ends in 1.
        var size = unit.Months() ?? throw unit.NotFor(SqlType.Timestamp);
        var months = (time.Year * 12) + time.Month - 1;
        months -= (months - (unit >= TimeUnit.Century ? 12 : 0)) % size;
        return Times.DaysOf(months / 12, (months % 12) + 1, 1) * Times.Day;
    }

    /// <summary>Within a day the offset stays, so that an hour which occurs twice remains two hours.</summary>
    public static long Truncate(TimeUnit unit, long instant, SqlTimeZone zone)
    {
        var local = zone.LocalOf(instant);
        var start = Truncate(unit, local);
        return unit < TimeUnit.Day ? Times.Add(instant, start - local) : zone.InstantOf(start);
    }

    /// <summary>Subtracts field by field. A borrowed month has the days of the earlier time's month.</summary>
    public static SqlInterval Age(long end, long start)
    {
        if (end < start)
            return default(SqlInterval).Plus(Age(start, end), -1);
        var to = Times.ToDateTime(end);
        var from = Times.ToDateTime(start);
        var micros = (to.TimeOfDay - from.TimeOfDay).Ticks / 10;
        var days = to.Day - from.Day - (micros < 0 ? 1 : 0);
        var months = ((to.Year - from.Year) * 12) + to.Month - from.Month - (days < 0 ? 1 : 0);
        return new(months, days < 0 ? days + DateTime.DaysInMonth(from.Year, from.Month) : days,
            micros < 0 ? micros + Times.Day : micros);
    }

    /// <summary>From 1 for Monday.</summary>
    public static int IsoDayOfWeek(DateTime time) => (((int)time.DayOfWeek + 6) % 7) + 1;

    private static Datum Whole(long number) => Datum.OfScaled(number, 0);
}
