using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

public static partial class Functions
{
    internal const string FoldedName = "folded", LengthName = "as_length";

    /// <summary>The parameters of make_interval, each of which is optional.</summary>
    private const int IntervalParts = 7;

    /// <summary>Gives 24 hours and a day one form, as a key needs.</summary>
    internal static Expr Folded(Expr span) => span.Is(FoldedName) ? span : Expr.Call(FoldedName, span.Type, [span],
        Strict(a => a.Kind == DatumKind.Long ? a : Datum.Of(a.Interval.JustifyHours())));

    /// <summary>
    /// In release 0.2.0 an interval was one length, so that a retraction must compute that. Only a constant that moves
    /// a time could have months.
    /// </summary>
    internal static Expr AsReleasedInterval(Expr span) => WholeMonths(span) is not null ? span
        : AsLength(span.Is("*") || span.Is("/") ? ScaledLength(span) : span);

    /// <summary>Computes the sum or the average of intervals from the sums of their parts.</summary>
    internal static Expr IntervalTotal(string name, Expr span, bool isDistinct, Func<string, Expr, Expr> aggregate)
    {
        // Distinct intervals can have equal parts, so these are summed as lengths, which refuses months.
        if (isDistinct)
            return aggregate(name, AsLength(span));
        Expr[] sums =
        [
            Sum("interval_months", it => it.Months), Sum("interval_days", it => it.Days),
            Sum("interval_micros", it => it.Micros),
        ];
        var total = Expr.Call("interval_of", SqlType.Interval, sums,
            all => Strict(all, a => Datum.Of(SqlInterval.Of(a[0].Long, a[1].Long, a[2].Long))));
        return name == "sum" ? total : Call("/", total, aggregate("count", span));

        Expr Sum(string part, Func<SqlInterval, long> read) =>
            aggregate("sum", Expr.Call(part, SqlType.BigInt, [span], Strict(a => Datum.Of(read(a.Interval)))))
                .Cast(SqlType.BigInt);
    }

    private static Expr AsLength(Expr span) => span.Is(LengthName) ? span
        : Expr.Call(LengthName, span.Type, [span], Strict(a => Datum.Of(a.Interval.ToDuration())));

    /// <summary>A product or quotient that is rounded once, where PostgreSQL rounds the days and the time.</summary>
    private static Expr ScaledLength(Expr call) => Expr.Call(call.Name, call.Type, call.Args, all => Strict(all, a =>
    {
        var (length, by) = a[0].Kind == DatumKind.Double ? (a[1].Long, a[0].Double) : (a[0].Long, a[1].Double);
        var micros = Math.Round(call.Name == "*" ? length * by : length / NonZero(by));
        return Math.Abs(micros) < long.MaxValue ? Datum.Of((long)micros) : throw SqlInterval.OutOfRange();
    }));

    private static Overload[] IntervalFunctions()
    {
        var span = SqlType.Interval;
        var real = SqlType.Double;
        SqlType[] parts = [.. Enumerable.Repeat(SqlType.Integer, IntervalParts - 1), real];
        return
        [
            Of("+", span, span, span, (a, b) => Datum.Of(a.Interval.Plus(b.Interval))),
            Of("-", span, span, span, (a, b) => Datum.Of(a.Interval.Plus(b.Interval, -1))),
            Of("-", span, span, a => Datum.Of(default(SqlInterval).Plus(a.Interval, -1))),
            Of("*", span, real, span, (a, b) => Datum.Of(a.Interval.Scaled(b.Double, divides: false))),
            Of("*", real, span, span, (a, b) => Datum.Of(b.Interval.Scaled(a.Double, divides: false))),
            Of("/", span, real, span, (a, b) => Datum.Of(a.Interval.Scaled(NonZero(b.Double), divides: true))),
            Of("justify_hours", span, span, a => Datum.Of(a.Interval.JustifyHours())),
            Of("justify_days", span, span, a => Datum.Of(a.Interval.JustifyDays())),
            Of("justify_interval", span, span, a => Datum.Of(a.Interval.Justify())),
            Of("isfinite", span, SqlType.Boolean, _ => Datum.Of(true)),
            ByName("date_trunc", span, span, TimeUnits.Parse, (unit, a) => Datum.Of(a.Interval.Truncate(unit))),
            Prepared("to_char", span, SqlType.Text, text => new DatePattern(text),
                (pattern, a) => Datum.Of(pattern.Format(a.Interval))),
            .. Extracting(span, (unit, a) => TimeFields.OfInterval(unit, a.Interval)),
            .. Enumerable.Range(0, IntervalParts + 1)
                .Select(count => Of("make_interval", parts[..count], span, MakeInterval)),
        ];
    }

    /// <param name="given">The first of years, months, weeks, days, hours, minutes and seconds.</param>
    private static Datum MakeInterval(Datum[] given)
    {
        var seconds = given.Length == IntervalParts ? MicrosOf(given[^1]) : 0;
        if (seconds != (long)seconds)
            throw SqlInterval.OutOfRange();
        return Datum.Of(SqlInterval.Of((Part(0) * 12) + Part(1), (Part(2) * 7) + Part(3),
            (Part(4) * Times.Hour) + (Part(5) * Times.Minute) + seconds));

        Int128 Part(int index) => index < given.Length ? given[index].Long : 0;
    }
}
