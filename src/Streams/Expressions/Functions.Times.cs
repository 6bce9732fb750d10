using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

public static partial class Functions
{
    private static IEnumerable<Overload> TimeFunctions() =>
        new[] { SqlType.Timestamp, SqlType.TimestampTz }.SelectMany(TimestampFunctions).Concat(DateFunctions())
            .Concat(ZoneFunctions(SqlType.Timestamp, SqlType.TimestampTz)).Concat(TimeConstructors());

    private static Overload[] DateFunctions()
    {
        var date = SqlType.Date;
        var span = SqlType.Interval;
        var number = SqlType.Integer;
        var clock = SqlType.Time;
        return
        [
            Of("+", date, number, date, (a, b) => Days(a, b.Long)),
            Of("+", number, date, date, (a, b) => Days(b, a.Long)),
            Of("-", date, number, date, (a, b) => Days(a, -b.Long)),
            Of("-", date, date, number, Elapsed),
            Of("+", date, clock, SqlType.Timestamp, (a, b) => After(a, b.Long)),
            Of("+", clock, date, SqlType.Timestamp, (a, b) => After(b, a.Long)),
            Of("-", date, clock, SqlType.Timestamp, (a, b) => After(a, -b.Long)),
            Of("+", clock, span, clock, (a, b) => TimeOfDay(a.Long + (b.Interval.Micros % Times.Day))),
            Of("+", span, clock, clock, (a, b) => TimeOfDay(b.Long + (a.Interval.Micros % Times.Day))),
            Of("-", clock, span, clock, (a, b) => TimeOfDay(a.Long - (b.Interval.Micros % Times.Day))),
            Of("-", clock, clock, span, (a, b) => Datum.Of(new SqlInterval(0, 0, a.Long - b.Long))),
            .. Extracting(clock, (unit, a) => TimeFields.OfTime(unit, a.Long)),
            Prepared("to_timestamp", SqlType.Text, SqlType.TimestampTz, DateScanner.Prepare,
                (pattern, a) => Scanned(pattern, a, SqlTimeZone.Utc)),
            Prepared("to_date", SqlType.Text, date, DateScanner.Prepare, (pattern, a) =>
                Datum.Of(Times.Floor(new DateScanner(a.Text).Read(pattern).Local, Times.Day) / Times.Day)),
            Prepared("to_char", clock, SqlType.Text, text => new DatePattern(text),
                (pattern, a) => Datum.Of(pattern.Format(new SqlInterval(0, 0, a.Long)))),

            // PostgreSQL converts a date to timestamptz, where the nearest type would be timestamp.
            ByName("timezone", date, SqlType.Timestamp, SqlTimeZone.Parse,
                (zone, a) => Datum.Of(zone.LocalOf(Times.StartOf(a.Long)))),
            ByName("date_trunc", date, SqlType.TimestampTz, TimeUnits.Parse,
                (unit, a) => Datum.Of(TimeFields.Truncate(unit, Times.StartOf(a.Long)))),
        ];

        static Datum TimeOfDay(long micros) => Datum.Of(micros - Times.Floor(micros, Times.Day));

        static Datum After(Datum date, Int128 micros) => Datum.Of(Times.Add(Times.StartOf(date.Long), micros));

        static Datum Days(Datum date, long days) => Datum.Of(Times.DateOf(After(date, (Int128)days * Times.Day).Long));
    }

    private static Overload[] TimestampFunctions(SqlType time) =>
    [
        Of("+", time, SqlType.Interval, time, (a, b) => Moved(a, b, 1)),
        Of("+", SqlType.Interval, time, time, (a, b) => Moved(b, a, 1)),
        Of("-", time, SqlType.Interval, time, (a, b) => Moved(a, b, -1)),
        Of("-", time, time, SqlType.Interval, Elapsed),
        Of("add_months", time, SqlType.Integer, time, (a, b) => Datum.Of(Times.AddMonths(a.Long, b.Long))),
        Of("age", time, time, SqlType.Interval, (a, b) => Datum.Of(TimeFields.Age(a.Long, b.Long))),
        Of("isfinite", time, SqlType.Boolean, a => Datum.Of(Times.IsFinite(a.Long))),
        ByName("date_trunc", time, time, TimeUnits.Parse, (unit, a) => Datum.Of(TimeFields.Truncate(unit, a.Long))),
        Of("date_bin", [SqlType.Interval, time, time], time, a => !Times.IsFinite(a[1].Long) ? a[1]
            : Moment((Int128)Times.Checked(a[2].Long) + Times.Floor(a[1].Long - a[2].Long, Stride(a[0])))),
        .. Extracting(time, (unit, a) => TimeFields.OfTimestamp(unit, a.Long, time)),
        .. new[] { TimeUnit.Year, TimeUnit.Month, TimeUnit.Hour, TimeUnit.Minute, TimeUnit.Second }.Select(unit =>
            Of($"{unit}".ToLowerInvariant(), time, SqlType.BigInt, a => !Times.IsFinite(a.Long) ? default : Datum.Of(
                TimeFields.OfTimestamp(unit, a.Long, time).Long / (unit == TimeUnit.Second ? Times.Second : 1)))),
        Prepared("to_char", time, SqlType.Text, text => new DatePattern(text),
            (pattern, a) => Datum.Of(pattern.Format(a.Long, time.HasInstant ? SqlTimeZone.Utc : null))),
        Prepared("date_format", time, SqlType.Text, pattern => new DateFormat(pattern),
            (format, a) => format.Apply(a.Long)),
    ];

    private static Overload[] ZoneFunctions(SqlType local, SqlType instant) =>
    [
        ByName("timezone", instant, local, SqlTimeZone.Parse, (zone, a) => Datum.Of(zone.LocalOf(a.Long))),
        ByName("timezone", local, instant, SqlTimeZone.Parse, (zone, a) => Datum.Of(zone.InstantOf(a.Long))),
        Of("timezone", SqlType.Interval, instant, local, (zone, a) => Datum.Of(Times.Add(a.Long, OffsetOf(zone)))),
        Of("timezone", SqlType.Interval, local, instant, (zone, a) => Datum.Of(Times.Add(a.Long, -OffsetOf(zone)))),
        new("date_trunc", [SqlType.Text, instant, SqlType.Text], instant, args =>
        {
            var units = Remembering(TimeUnits.Parse);
            var zones = Remembering(SqlTimeZone.Parse);
            return Strict(args, a => Datum.Of(TimeFields.Truncate(units(a[0]), a[1].Long, zones(a[2]))));
        }, Subject: 1),
    ];

    private static Overload[] TimeConstructors()
    {
        SqlType[] date = [SqlType.Integer, SqlType.Integer, SqlType.Integer];
        SqlType[] time = [SqlType.Integer, SqlType.Integer, SqlType.Double];
        return
        [
            Of("to_timestamp", SqlType.Double, SqlType.TimestampTz,
                a => double.IsInfinity(a.Double) ? Datum.Of(Times.InfinityOf(Math.Sign(a.Double)))
                    : Moment(MicrosOf(a))),
            Of("make_date", date, SqlType.Date, a => Datum.Of(Times.DaysOf(a[0].Long, a[1].Long, a[2].Long))),
            Of("make_time", time, SqlType.Time, a => Datum.Of(Time(a))),
            Of("make_timestamp", [.. date, .. time], SqlType.Timestamp, a => Moment(Local(a))),
            Of("make_timestamptz", [.. date, .. time], SqlType.TimestampTz, a => Moment(Local(a))),
            Of("make_timestamptz", [.. date, .. time, SqlType.Text], SqlType.TimestampTz,
                a => Datum.Of(Zone(a[6].Text).InstantOf(Local(a)))),
        ];

        static long Time(ReadOnlySpan<Datum> a) =>
            Times.TimeOf(a[0].Long, a[1].Long, long.CreateSaturating(MicrosOf(a[2])));

        static long Local(Datum[] a) => (Times.DaysOf(a[0].Long, a[1].Long, a[2].Long) * Times.Day) + Time(a.AsSpan(3));

        // Unlike in AT TIME ZONE, a bare offset is positive east of UTC.
        static SqlTimeZone Zone(string name) => name is [>= '0' and <= '9', ..]
            ? throw Invalid($"the time zone \"{name}\" must begin with + or -")
            : DateTimeText.ParseOffset(name, SqlState.InvalidParameter) ?? SqlTimeZone.Parse(name);
    }

    /// <summary>Binds the calls on times that an overload cannot describe; null for any other.</summary>
    private static Expr? TimeCall(string name, Expr[] args) => (name, args) switch
    {
        ("+" or "-", [var time, var by]) when HasCalendar(time) && WholeMonths(by) is { } months =>
            Call("add_months", time, Integer(name == "+" ? months : -months)),
        ("+", [var by, var time]) when HasCalendar(time) && WholeMonths(by) is not null => Call(name, time, by),
        ("timezone", [_, { Type.Kind: TypeKind.Unknown }]) => Call(name, args[0], args[1].Cast(SqlType.TimestampTz)),
        ("overlaps", [var a, var b, var c, var d]) => Overlaps(a, EndOf(a, b), c, EndOf(c, d)),
        _ => null,
    };

    private static bool HasCalendar(Expr time) =>
        time.Type.IsTimestamp || time.Type.Kind is TypeKind.Date or TypeKind.Unknown;

    /// <summary>A constant of only months becomes add_months, which Flink has.</summary>
    private static int? WholeMonths(Expr span) => span is { Kind: ExprKind.Literal, Type.Kind: TypeKind.Interval }
        && span.Value.Interval is { Months: not (0 or int.MinValue), Days: 0, Micros: 0 } whole ? whole.Months : null;

    private static Expr EndOf(Expr start, Expr end) => end.Type.Kind == TypeKind.Interval ? Call("+", start, end) : end;

    /// <summary>A period includes only its start. If one of its bounds is NULL, the other is the start.</summary>
    private static Expr Overlaps(params Expr[] bounds) =>
        Expr.Call("overlaps", SqlType.Boolean, Comparable("<", bounds), all => row =>
        {
            var first = Ordered(all[0](row), all[1](row));
            var second = Ordered(all[2](row), all[3](row));
            if (first.Start.IsNull || second.Start.IsNull)
                return default;
            var order = Datum.Compare(first.Start, second.Start);
            var (earlier, later) = order < 0 ? (first, second) : (second, first);
            if (order != 0 && !earlier.End.IsNull && Datum.Compare(later.Start, earlier.End) < 0)
                return Datum.Of(true);
            return earlier.End.IsNull || later.End.IsNull ? default : Datum.Of(order == 0);

            static (Datum Start, Datum End) Ordered(Datum a, Datum b) => Datum.Compare(a, b) <= 0 ? (a, b) : (b, a);
        });

    private static Overload[] Extracting(SqlType time, Func<TimeUnit, Datum, Datum> extract) =>
    [
        ByName("extract", time, SqlType.Numeric, TimeUnits.Parse, extract),
        ByName("date_part", time, SqlType.Double, TimeUnits.Parse, (unit, a) =>
            !time.IsTimestamp || Times.IsFinite(a.Long) ? Datum.Of(extract(unit, a).Numeric.ToDouble())
            : TimeFields.Grows(unit) ? Datum.Of(a.Long * double.PositiveInfinity) : default),
    ];

    private static Datum Moment(Int128 micros) => Datum.Of(Times.Checked(micros));

    private static Datum Moved(Datum time, Datum by, int sign) => by.Kind == DatumKind.Long
        ? Datum.Of(Times.Add(time.Long, (Int128)sign * by.Long)) : Datum.Of(by.Interval.AddTo(time.Long, sign));

    private static Datum Elapsed(Datum a, Datum b) => Times.IsFinite(a.Long) && Times.IsFinite(b.Long)
        ? Datum.Of(a.Long - b.Long)
        : throw new SqlException(SqlState.DateTimeOverflow, "cannot subtract infinite dates or timestamps");

    private static Datum Scanned(DatePattern pattern, Datum text, SqlTimeZone zone)
    {
        var (local, offset) = new DateScanner(text.Text).Read(pattern);
        return Moment(local - offset ?? zone.InstantOf(local));
    }

    private static Int128 MicrosOf(Datum seconds) => double.IsNaN(seconds.Double)
        ? throw new SqlException(SqlState.DateTimeOverflow, "the seconds of a time cannot be NaN")
        : (Int128)Math.Round(seconds.Double * Times.Second);

    private static long Stride(Datum stride) => stride.Interval switch
    {
        { Months: not 0 } => throw SqlException.Unsupported("a stride of months or years", hint: "Use date_trunc."),
        _ when stride.Long <= 0 =>
            throw new SqlException(SqlState.DateTimeOverflow, "stride must be greater than zero"),
        var span => span.ToDuration(),
    };

    private static long OffsetOf(Datum zone) => zone.Interval is { Months: 0, Days: 0 } span ? span.Micros
        : throw Invalid($"the time zone \"{zone.Interval}\" must not have months or days");
}
