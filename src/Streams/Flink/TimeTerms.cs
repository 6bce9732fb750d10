using Millrace.Streams.Expressions;
using Millrace.Streams.Values;
using static Millrace.Streams.Flink.FlinkText;

namespace Millrace.Streams.Flink;

/// <summary>Dates, timestamps and intervals. What Flink lacks is computed on the microseconds since 1970.</summary>
internal static class TimeTerms
{
    /// <summary>
    /// Flink extracts wrong fields from times before 1970, so they are moved by 2000 years, after which the calendar
    /// repeats.
    /// </summary>
    private const long CycleYears = 2000, CycleDays = 730_485;
    private const string Seconds = "'yyyy-MM-dd HH:mm:ss'";
    private const string IsoText = @"'^\d{4}-\d\d-\d\d([ T]\d\d:\d\d:\d\d(\.\d{1,6})?(Z|\+00(:00)?)?)?$'";

    public static FlinkTerm? Of(FlinkCall call) => call.Name switch
    {
        "extract" => Extract(call),
        "date_part" => Extract(call) is { } part ? new FlinkTerm($"CAST({part} AS DOUBLE)") : null,
        _ => (Arithmetic(call) ?? Function(call)) is { } text ? new FlinkTerm(text) : null,
    };

    /// <summary>Returns n of to_timestamp(n / 1000.0), the usual way to read milliseconds.</summary>
    public static Expr? EpochMillis(Expr expr) =>
        expr is { Name: "to_timestamp", Args: [{ Name: "cast", Args: [{ Name: "/", Args: [var count, var by] }] }] }
        && count is { Name: "cast", Args: [{ Type.IsInteger: true } millis] }
        && by.Kind == ExprKind.Literal && $"{by}" is "1000.0" or "1000" ? millis : null;

    public static string Micros(string time) =>
        $"(({Field("EPOCH", time)} - {CycleDays * 86_400}) * 1000000 + MOD({Field("MICROSECOND", time)}, 1000000))";

    public static string FromMillis(string millis) => $"CAST(TO_TIMESTAMP_LTZ({millis}, 3) AS TIMESTAMP(6))";

    public static string FromMicros(string micros) =>
        $"CAST(DATE_FORMAT({FromMillis($"{Floor(micros, Times.Second)} / 1000")}, {Seconds}) || '.' || "
        + $"LPAD(CAST({Rest(micros, Times.Second)} AS STRING), 6, '0') AS TIMESTAMP(6))";

    /// <summary>The greatest multiple of a unit that is not above a number.</summary>
    public static string Floor(string number, long unit) => $"({number} - {Rest(number, unit)})";

    public static string ToDate(string time) => $"CAST(DATE_FORMAT({time}, 'yyyy-MM-dd') AS DATE)";

    public static string IsWholeMillis(string time) => $"MOD(EXTRACT(MICROSECOND FROM {time}), 1000) = 0";

    /// <summary>Rounds to the precision of a type.</summary>
    public static string Fitted(string time, SqlType type)
    {
        if (type.Precision is not (< 6 and var digits))
            return time;

        // The usual precision has a short form, since the time that Flink needs to plan grows faster than the text.
        if (digits == 3)
            return $"CAST(CAST({time} AS TIMESTAMP(3)) + CASE WHEN MOD({Field("MICROSECOND", time)}, 1000) < 500 "
                + $"THEN 0 ELSE 1 END * {Interval(Times.Millisecond)} AS TIMESTAMP(6))";
        var unit = (long)Numeric.Power(6 - digits);
        return $"CASE WHEN MOD(EXTRACT(MICROSECOND FROM {time}), {unit}) = 0 THEN {time} "
            + $"ELSE {FromMicros(Floor($"({Micros(time)} + {unit / 2})", unit))} END";
    }

    /// <summary>Parses ISO 8601 in UTC. Any other text fails the job.</summary>
    public static string Parsed(string text) => $"CASE WHEN REGEXP({text}, {IsoText}) THEN "
        + $@"CAST(REPLACE(REGEXP_REPLACE({text}, 'Z|\+.*', ''), 'T', ' ') AS TIMESTAMP(6)) "
        + $"ELSE {Failure("not a timestamp in UTC", text, "TIMESTAMP(6)")} END";

    private static string Rest(string number, long unit) =>
        $"MOD(MOD({number}, CAST({unit} AS BIGINT)) + {unit}, CAST({unit} AS BIGINT))";

    private static string? UnitOf(FlinkCall call) =>
        call.Text(0) is { } name ? TimeUnits.Find(name)?.ToString().ToLowerInvariant() : null;

    private static string AsTimestamp(FlinkCall call, int index) =>
        call.TypeOf(index).IsTimestamp ? call[index].Text : $"CAST({call[index]} AS TIMESTAMP(6))";

    private static string Field(string unit, string time) =>
        $"EXTRACT({unit} FROM TIMESTAMPADD(DAY, {CycleDays}, {time}))";

    private static string? Arithmetic(FlinkCall call)
    {
        if (call.Name is not ("+" or "-" or "*" or "/") || call.Type.Kind < TypeKind.Interval && call.Name != "-")
            return null;
        if (call.Args.Length == 1)
            return call.Type.Kind == TypeKind.Interval ? $"(- {call[0]})" : null;
        var a = call[0].Text;
        var b = call[1].Text;
        var sign = call.Name;
        return (call.TypeOf(0).Kind, call.TypeOf(1).Kind) switch
        {
            (TypeKind.Date, TypeKind.Date) =>
                $"TIMESTAMPDIFF(DAY, CAST({b} AS TIMESTAMP(6)), CAST({a} AS TIMESTAMP(6)))",
            (TypeKind.Date, _) when call.TypeOf(1).IsInteger =>
                ToDate($"TIMESTAMPADD(DAY, {sign} CAST({b} AS INT), CAST({a} AS TIMESTAMP(6)))"),
            (TypeKind.Interval, TypeKind.Interval) when sign is "+" or "-" => $"({a} {sign} {b})",
            (TypeKind.Interval, TypeKind.Double) or (TypeKind.Double, TypeKind.Interval) =>
                $"CAST({NumberTerms.Rounded($"({a} {sign} {b})")} AS BIGINT)",
            (TypeKind.Interval, _) when call.Type.IsTimestamp => FromMicros($"({Micros(b)} + {a})"),
            (_, TypeKind.Interval) when call.Type.IsTimestamp => call.Long(1) is { } by && IsInterval(by)
                ? Plus(a, sign == "+" ? by : -by) : FromMicros($"({Micros(a)} {sign} {b})"),
            _ when call.TypeOf(0).IsTimestamp && call.TypeOf(1).IsTimestamp => $"({Micros(a)} - {Micros(b)})",
            _ => null,
        };
    }

    private static string? Function(FlinkCall call) => call.Name switch
    {
        "year" => $"({Field("YEAR", call[0].Text)} - {CycleYears})",
        "month" or "hour" or "minute" or "second" => Field(call.Name.ToUpperInvariant(), call[0].Text),
        "add_months" => $"TIMESTAMPADD(MONTH, CAST({call[1]} AS INT), {call[0]})",
        "date_trunc" when call.Args.Length == 2 && call.Type.IsTimestamp && UnitOf(call) is { } unit =>
            Truncated(unit, AsTimestamp(call, 1)),
        "date_trunc" + Functions.ZoneSuffix when TimeUnits.Find(call.Text(1) ?? "")?.Length() is { } size
            && InZone(call[0].Text, call.Text(2)!, isToLocal: true) is var local =>
            FromMicros($"({Micros(call[0].Text)} - {Rest(Micros(local), size)})"),

        // On Flink an interval is only its microseconds.
        Functions.FoldedName or Functions.LengthName or "interval_micros" => call[0].Text,
        "interval_months" or "interval_days" => "CAST(0 AS BIGINT)",
        "interval_of" => call[2].Text,
        "date_bin" when call.Long(0) is > 0 and long stride && Micros(call[2].Text) is var origin =>
            FromMicros($"({origin} + {Floor($"({Micros(call[1].Text)} - {origin})", stride)})"),
        "to_timestamp" when call.Args.Length == 1 =>
            FromMicros($"CAST({NumberTerms.Rounded($"({call[0]} * 1E6)")} AS BIGINT)"),
        "timezone" when call.Text(0) is { } zone =>
            InZone(AsTimestamp(call, 1), zone, call.Type.Kind == TypeKind.Timestamp),
        "to_char" or "date_format" when call.TypeOf(0).IsTimestamp && call.Text(1) is { } pattern =>
            $"DATE_FORMAT({call[0]}, {Quoted(DatePatterns.ToJava(pattern, isPostgres: call.Name == "to_char"))})",
        _ => null,
    };

    /// <summary>An interval's length determines its fields only if it is the difference of two timestamps.</summary>
    private static FlinkTerm? Extract(FlinkCall call)
    {
        var hasKnownFields = call.TypeOf(1).Kind != TypeKind.Interval || call.Expr.Args[1]
            is { Name: Functions.FoldedName or Functions.LengthName }
            or { Name: "-", Args: [{ Type.IsTimestamp: true }, _] };
        return UnitOf(call) is { } unit && (hasKnownFields || unit == "epoch")
            ? Extract(unit, call[1].Text, call.TypeOf(1)) : null;
    }

    private static FlinkTerm? Extract(string unit, string value, SqlType type)
    {
        var isInterval = type.Kind == TypeKind.Interval;
        var micros = isInterval ? value : Micros(value);
        var seconds = isInterval ? $"MOD({value}, {Times.Minute})" : Rest(micros, Times.Minute);
        return unit switch
        {
            _ when !isInterval && !type.IsTimestamp => null,
            "epoch" => Scaled(micros, 6),
            "second" => Scaled(seconds, 6),
            "day" when isInterval => Scaled($"{value} / {Times.Day}", 0),
            "hour" when isInterval => Scaled($"MOD({value}, {Times.Day}) / {Times.Hour}", 0),
            "minute" when isInterval => Scaled($"MOD({value}, {Times.Hour}) / {Times.Minute}", 0),
            "millisecond" => Scaled(seconds, 3),
            _ when isInterval => null,
            "microsecond" => Scaled(seconds, 0),
            "year" => Scaled($"{Field("YEAR", value)} - {CycleYears}", 0),
            "dow" => Scaled($"{Field("DOW", value)} - 1", 0),
            "quarter" or "month" or "week" or "day" or "isodow" or "doy" or "hour" or "minute" =>
                Scaled(Field(unit.ToUpperInvariant(), value), 0),
            _ => null,
        };

        static FlinkTerm Scaled(string number, int scale) =>
            new(NumberTerms.Shifted($"CAST({number} AS DECIMAL(19, 0))", scale), scale);
    }

    private static string? Truncated(string unit, string time) => unit switch
    {
        "year" => $"CAST(DATE_FORMAT({time}, 'yyyy') || '-01-01' AS TIMESTAMP(6))",
        "quarter" =>
            $"TIMESTAMPADD(MONTH, - CAST(MOD({Field("MONTH", time)} - 1, 3) AS INT), {Truncated("month", time)})",
        "month" => $"CAST(DATE_FORMAT({time}, 'yyyy-MM') || '-01' AS TIMESTAMP(6))",
        "week" => $"TIMESTAMPADD(DAY, 1 - CAST({Field("ISODOW", time)} AS INT), {Truncated("day", time)})",
        _ => TimeUnits.Find(unit)?.Length() is not { } size ? null
            : size < Times.Millisecond ? time : FromMillis($"{Floor(Micros(time), size)} / 1000"),
    };

    /// <summary>Flink takes a zone that it does not know for UTC, so only the names of regions pass.</summary>
    private static string InZone(string time, string zone, bool isToLocal)
    {
        if (zone.Equals("UTC", StringComparison.OrdinalIgnoreCase))
            return time;
        if (SqlTimeZone.Find(zone)?.Region is not { } region || !region.Contains('/'))
            throw Refused($"the time zone \"{zone}\"", "Name a region, such as Europe/Paris.");
        var zones = isToLocal ? $"'UTC', '{region}'" : $"'{region}', 'UTC'";
        return $"CAST(CONVERT_TZ(DATE_FORMAT({time}, {Seconds}), {zones}) || DATE_FORMAT({time}, '.SSSSSS')"
            + " AS TIMESTAMP(6))";
    }
}
