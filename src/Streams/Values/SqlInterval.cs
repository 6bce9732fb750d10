using System.Text;

namespace Millrace.Streams.Values;

/// <summary>
/// PostgreSQL's interval: months, days and a time, each with its own sign. Intervals compare by their length, in which
/// a month has 30 days.
/// </summary>
public readonly record struct SqlInterval(int Months, int Days, long Micros)
{
    public const int DaysPerMonth = 30;

    /// <summary>About 8,000 years, so that the sum of a few lengths and a timestamp cannot overflow.</summary>
    private const long MaxFixedLength = 253_402_300_800 * Times.Second;

    public Int128 Length => Math.BigMul(((long)Months * DaysPerMonth) + Days, Times.Day) + Micros;

    /// <summary>The microseconds for a window or a timeout; null if it has months or thousands of years.</summary>
    public long? FixedLength => Months == 0 && Int128.Abs(Length) < MaxFixedLength ? (long)Length : null;

    /// <summary>Whether <see cref="OfLength"/> makes this interval of its length.</summary>
    internal bool IsLength => Months == 0 && Length == (long)Length && this == OfLength((long)Length);

    /// <summary>The whole days and the rest, as the difference of two timestamps has them.</summary>
    public static SqlInterval OfLength(long micros) => new(0, (int)(micros / Times.Day), micros % Times.Day);

    /// <exception cref="SqlException">A part is out of range.</exception>
    public static SqlInterval Of(Int128 months, Int128 days, Int128 micros) =>
        months == (int)months && days == (int)days && micros == (long)micros
            ? new((int)months, (int)days, (long)micros) : throw OutOfRange();

    /// <summary>The microseconds, for a format that has only durations.</summary>
    /// <exception cref="SqlException">The interval has months.</exception>
    public long ToDuration() => Months == 0 && Length == (long)Length ? (long)Length
        : throw new SqlException(SqlState.DateTimeOverflow, $"the interval {this} has no length in microseconds")
        {
            Hint = "Cast it to text, or use extract(epoch FROM ...).",
        };

    /// <summary>Adds another interval, or subtracts it with a sign of -1.</summary>
    public SqlInterval Plus(SqlInterval other, int sign = 1) => Of(Months + ((long)sign * other.Months),
        Days + ((long)sign * other.Days), Micros + ((Int128)sign * other.Micros));

    /// <summary>Multiplies or divides each part. A fraction of a month becomes days, and one of a day a time.</summary>
    public SqlInterval Scaled(double by, bool divides)
    {
        var months = Scale(Months);
        var days = Scale(Days);
        var spareDays = Math.Round((months - Math.Truncate(months)) * DaysPerMonth, 6);
        var spareSeconds = Math.Round((days - Math.Truncate(days) + spareDays - Math.Truncate(spareDays)) * 86_400, 6);
        var micros = Math.Round(Scale(Micros) + (spareSeconds % 86_400 * Times.Second));
        var allDays = Math.Truncate(days) + Math.Truncate(spareDays) + Math.Truncate(spareSeconds / 86_400);
        return double.IsFinite(months + days + micros) ? Of((Int128)months, (Int128)allDays, (Int128)micros)
            : throw OutOfRange();

        double Scale(double part) => divides ? part / by : part * by;
    }

    /// <summary>Turns each 24 hours into a day, and gives the days and the time one sign.</summary>
    public SqlInterval JustifyHours()
    {
        var (days, rest) = Int128.DivRem((this with { Months = 0 }).Length, Times.Day);
        return Of(Months, days, rest);
    }

    /// <summary>Turns each 30 days into a month, and gives the months and the days one sign.</summary>
    public SqlInterval JustifyDays()
    {
        var (months, days) = Math.DivRem(((long)Months * DaysPerMonth) + Days, DaysPerMonth);
        return Of(months, days, Micros);
    }

    public SqlInterval Justify()
    {
        var (days, rest) = Int128.DivRem(Length, Times.Day);
        return Of(days / DaysPerMonth, days % DaysPerMonth, rest);
    }

    /// <summary>Moves a timestamp, first by the months. The day becomes the month's last if that is shorter.</summary>
    public long AddTo(long timestamp, int sign = 1)
    {
        var moved = Months == 0 ? timestamp : Times.AddMonths(timestamp, (long)sign * Months);
        return Times.Add(moved, sign * (this with { Months = 0 }).Length);
    }

    /// <summary>PostgreSQL's default style, in which a part after a negative one always has a sign.</summary>
    public override string ToString()
    {
        var text = new StringBuilder();
        var followsNegative = false;
        Append(Months / 12, "year");
        Append(Months % 12, "mon");
        Append(Days, "day");
        if (Micros == 0 && text.Length > 0)
            return text.ToString(0, text.Length - 1);
        var sign = Micros < 0 ? "-" : followsNegative ? "+" : "";
        var minutes = Times.FormatTime(Math.Abs(Micros % Times.Hour))[2..];
        return $"{text}{sign}{Math.Abs(Micros / Times.Hour):00}{minutes}";

        void Append(int count, string unit)
        {
            if (count == 0)
                return;
            text.Append(followsNegative && count > 0 ? "+" : "").Append(count).Append(' ').Append(unit)
                .Append(count == 1 ? " " : "s ");
            followsNegative = count < 0;
        }
    }

    internal static SqlException OutOfRange() => new(SqlState.DateTimeOverflow, "interval out of range");
}
