using System.Globalization;
using System.Text;
using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

public static partial class Functions
{
    /// <summary>The fields of date_format, in Flink's spelling and in that of .NET.</summary>
    private static (string Flink, string Format)[] DateFields => field ??=
    [
        ("yyyy", "yyyy"), ("yy", "yy"), ("MMMM", "MMMM"), ("MMM", "MMM"), ("MM", "MM"), ("dd", "dd"), ("EEEE", "dddd"),
        ("EEE", "ddd"), ("HH", "HH"), ("hh", "hh"), ("mm", "mm"), ("ss", "ss"), ("SSSSSS", "ffffff"), ("SSS", "fff"),
        ("a", "tt"),
    ];

    private static IEnumerable<Overload> TimeFunctions()
    {
        var date = SqlType.Date;
        var span = SqlType.Interval;
        var number = SqlType.Integer;
        var real = SqlType.Double;
        var clock = SqlType.Time;
        return new[] { SqlType.Timestamp, SqlType.TimestampTz }.SelectMany(TimestampFunctions).Concat(
        [
            Of("+", date, number, date, (a, b) => Days(a.Long + b.Long)),
            Of("-", date, number, date, (a, b) => Days(a.Long - b.Long)),
            Of("-", date, date, number, (a, b) => Datum.Of(a.Long - b.Long)),
            Of("+", span, span, span, (a, b) => Span((Int128)a.Long + b.Long)),
            Of("-", span, span, span, (a, b) => Span((Int128)a.Long - b.Long)),
            Of("-", span, span, a => Datum.Of(-a.Long)),
            Of("*", span, real, span, (a, b) => Span((Int128)Math.Round(a.Long * b.Double))),
            Of("*", real, span, span, (a, b) => Span((Int128)Math.Round(a.Double * b.Long))),
            Of("/", span, real, span, (a, b) => Span((Int128)Math.Round(a.Long / NonZero(b.Double)))),
            Of("+", date, clock, SqlType.Timestamp, (a, b) => Moment((a.Long * Times.Day) + b.Long)),
            Of("+", clock, span, clock, (a, b) => TimeOfDay(a.Long + b.Long)),
            Of("-", clock, span, clock, (a, b) => TimeOfDay(a.Long - b.Long)),
            Of("-", clock, clock, span, (a, b) => Datum.Of(a.Long - b.Long)),
            .. Extracting(span, ExtractFromSpan),
            .. Extracting(clock, ExtractFromSpan),
            Of("to_timestamp", real, SqlType.TimestampTz, a => double.IsNaN(a.Double)
                ? throw Invalid("timestamp cannot be NaN") : Moment((Int128)Math.Round(a.Double * Times.Second))),
            Prepared("to_timestamp", SqlType.Text, SqlType.TimestampTz, text => new DatePattern(text),
                (pattern, a) => Datum.Of(pattern.Parse(a.Text))),
            Prepared("to_date", SqlType.Text, date, text => new DatePattern(text),
                (pattern, a) => Datum.Of(Times.Floor(pattern.Parse(a.Text), Times.Day) / Times.Day)),
            ByName("timezone", SqlType.TimestampTz, SqlType.Timestamp, Local),
            ByName("timezone", SqlType.Timestamp, SqlType.TimestampTz,
                (zone, micros) => Moment(TimeZones.InstantOf(zone, micros))),

            // PostgreSQL converts a date to timestamptz, where the nearest type would be timestamp.
            ByName("timezone", date, SqlType.Timestamp, (zone, days) => Local(zone, days * Times.Day)),
            ByName("date_trunc", date, SqlType.TimestampTz, (unit, days) => Truncate(Unit(unit), days * Times.Day)),
        ]);

        static Datum Local(string zone, long micros) => Moment(micros + TimeZones.OffsetAt(zone, micros));

        static Datum TimeOfDay(long micros) => Datum.Of(micros - Times.Floor(micros, Times.Day));

        static Datum Days(long days) => Datum.Of(Times.Checked((Int128)days * Times.Day) / Times.Day);
    }

    private static Overload[] TimestampFunctions(SqlType time) =>
    [
        Of("+", time, SqlType.Interval, time, (a, b) => Moment((Int128)a.Long + b.Long)),
        Of("+", SqlType.Interval, time, time, (a, b) => Moment((Int128)a.Long + b.Long)),
        Of("-", time, SqlType.Interval, time, (a, b) => Moment((Int128)a.Long - b.Long)),
        Of("-", time, time, SqlType.Interval, (a, b) => Datum.Of(a.Long - b.Long)),
        Of("add_months", time, SqlType.Integer, time, (a, b) => AddMonths(Times.ToDateTime(a.Long), b.Long)),
        ByName("date_trunc", time, time, (unit, micros) => Truncate(Unit(unit), micros)),
        Of("date_bin", [SqlType.Interval, time, time], time, a => a[0].Long > 0
            ? Moment(a[2].Long + Times.Floor(a[1].Long - a[2].Long, a[0].Long))
            : throw Invalid("stride must be greater than zero")),
        .. Extracting(time, Extract),
        .. new[] { "year", "month", "hour", "minute", "second" }.Select(part => Of(part, time, SqlType.BigInt,
            a => Datum.Of(
                Extract(part, Times.Floor(a.Long, Times.Second)).Long / (part == "second" ? Times.Second : 1)))),
        Prepared("to_char", time, SqlType.Text, text => new DatePattern(text),
            (pattern, a) => Datum.Of(pattern.Format(Times.ToDateTime(a.Long)))),
        Prepared("date_format", time, SqlType.Text, DateFormat, FormatDate),
    ];

    /// <summary>A function whose first argument names a unit or a zone.</summary>
    private static Overload ByName(string name, SqlType time, SqlType result, Func<string, long, Datum> function) =>
        Of(name, SqlType.Text, time, result, (how, a) => function(how.Text, a.Long)) with { Subject = 1 };

    private static Overload[] Extracting(SqlType time, Func<string, long, Datum> extract) =>
    [
        ByName("extract", time, SqlType.Numeric, (unit, micros) => extract(Unit(unit), micros)),
        ByName("date_part", time, SqlType.Double,
            (unit, micros) => Datum.Of(extract(Unit(unit), micros).Numeric.ToDouble())),
    ];

    /// <summary>A unit in lower case and in the singular.</summary>
    private static string Unit(string name) =>
        name.ToLowerInvariant() is var unit && unit is [_, _, _, .., 's'] ? unit[..^1] : unit;

    private static Datum ExtractFromSpan(string unit, long micros) => unit switch
    {
        "day" => Datum.OfScaled(micros / Times.Day, 0),
        "hour" => Datum.OfScaled(micros % Times.Day / Times.Hour, 0),
        "minute" => Datum.OfScaled(micros % Times.Hour / Times.Minute, 0),
        "second" => Datum.OfScaled(micros % Times.Minute, 6),
        "millisecond" => Datum.OfScaled(micros % Times.Minute, 3),
        "epoch" => Datum.OfScaled(micros, 6),
        _ => throw Invalid($"unit \"{unit}\" not recognized for an interval or a time of day"),
    };

    private static Datum Moment(Int128 micros) => Datum.Of(Times.Checked(micros));

    private static Datum Span(Int128 micros) => micros > long.MinValue / 8 && micros < long.MaxValue / 8
        ? Datum.Of((long)micros) : throw new SqlException(SqlState.DateTimeOverflow, "interval out of range");

    private static Datum AddMonths(DateTime time, long months) => (time.Year * 12) + time.Month - 1 + months
        is >= 12 and < 10_000 * 12 ? Datum.Of(Times.Of(time.AddMonths((int)months))) : Moment(Int128.MaxValue);

    private static Datum Truncate(string unit, long micros)
    {
        var time = Times.ToDateTime(micros);
        return Moment(unit switch
        {
            "year" => Times.Of(new DateTime(time.Year, 1, 1)),
            "quarter" => Times.Of(new DateTime(time.Year, time.Month - ((time.Month - 1) % 3), 1)),
            "month" => Times.Of(new DateTime(time.Year, time.Month, 1)),
            "week" => Times.Of(time.Date) - (((int)time.DayOfWeek + 6) % 7 * Times.Day),
            _ => Times.Floor(micros, Times.UnitOf(unit) ?? throw Invalid($"unit \"{unit}\" not recognized")),
        });
    }

    private static Datum Extract(string unit, long micros)
    {
        var time = Times.ToDateTime(micros);
        var seconds = micros - Times.Floor(micros, Times.Minute);
        return unit switch
        {
            "epoch" => Datum.OfScaled(micros, 6),
            "second" => Datum.OfScaled(seconds, 6),
            "millisecond" => Datum.OfScaled(seconds, 3),
            _ => Datum.OfScaled(unit switch
            {
                "year" => time.Year,
                "isoyear" => ISOWeek.GetYear(time),
                "quarter" => (time.Month + 2) / 3,
                "month" => time.Month,
                "week" => ISOWeek.GetWeekOfYear(time),
                "day" => time.Day,
                "dow" => (int)time.DayOfWeek,
                "isodow" => (((int)time.DayOfWeek + 6) % 7) + 1,
                "doy" => time.DayOfYear,
                "hour" => time.Hour,
                "minute" => time.Minute,
                "microsecond" => seconds,
                _ => throw Invalid($"unit \"{unit}\" not recognized"),
            }, 0),
        };
    }

    private static Datum FormatDate((string Format, byte[] Buffer) pattern, Datum time)
    {
        Times.ToDateTime(time.Long).TryFormat(
            pattern.Buffer, out var length, pattern.Format, CultureInfo.InvariantCulture);
        return Datum.Of(pattern.Buffer.AsSpan(0, length));
    }

    /// <summary>Translates a pattern of date_format for .NET, and refuses the letters that it does not know.</summary>
    private static (string Format, byte[] Buffer) DateFormat(string pattern)
    {
        var format = new StringBuilder("''");
        var isQuoted = false;
        for (var at = 0; at < pattern.Length;)
        {
            if (pattern[at] == '\'')
            {
                isQuoted = !isQuoted;
                at++;
            }
            else if (isQuoted || !char.IsAsciiLetter(pattern[at]))
            {
                format.Append('\\').Append(pattern[at++]);
            }
            else
            {
                var found = Array.Find(DateFields, it => pattern.AsSpan(at).StartsWith(it.Flink));
                format.Append(found.Format ?? throw SqlException.Unsupported($"the date pattern \"{pattern}\"",
                    hint: $"The fields are {string.Join(", ", DateFields.Select(it => it.Flink))}.")).Append("''");
                at += found.Flink.Length;
            }
        }
        return (format.ToString(), new byte[pattern.Length * 4]);
    }
}
