namespace Millrace.Streams.Values;

/// <summary>The fields of times. The units of intervals come first, from the shortest.</summary>
internal enum TimeUnit
{
    Microsecond,
    Millisecond,
    Second,
    Minute,
    Hour,
    Day,
    Week,
    Month,
    Quarter,
    Year,
    Decade,
    Century,
    Millennium,
    Epoch,
    Dow,
    IsoDow,
    Doy,
    IsoYear,
    Julian,
    Timezone,
}

internal static class TimeUnits
{
    private static readonly Dictionary<string, TimeUnit> ByName = new (TimeUnit Unit, string Names)[]
    {
        (TimeUnit.Microsecond, "us usec usecs usecond useconds microsecond microseconds"),
        (TimeUnit.Millisecond, "ms msec msecs msecond mseconds millisecond milliseconds"),
        (TimeUnit.Second, "s sec secs second seconds"), (TimeUnit.Minute, "m min mins minute minutes"),
        (TimeUnit.Hour, "h hr hrs hour hours"), (TimeUnit.Day, "d day days"), (TimeUnit.Week, "w week weeks"),
        (TimeUnit.Month, "mon mons month months"), (TimeUnit.Quarter, "qtr quarter quarters"),
        (TimeUnit.Year, "y yr yrs year years"), (TimeUnit.Decade, "dec decs decade decades"),
        (TimeUnit.Century, "c cent century centuries"),
        (TimeUnit.Millennium, "mil mils millennium millenniums millennia"), (TimeUnit.Epoch, "epoch epochs"),
        (TimeUnit.Dow, "dow"), (TimeUnit.IsoDow, "isodow"), (TimeUnit.Doy, "doy"),
        (TimeUnit.IsoYear, "isoyear isoyears"), (TimeUnit.Julian, "julian"),
        (TimeUnit.Timezone, "timezone timezone_h timezone_hour timezone_m timezone_minute"),
    }.SelectMany(row => row.Names.Split(' '), (row, name) => (name, row.Unit))
        .ToDictionary(StringComparer.OrdinalIgnoreCase);

    public static TimeUnit? Find(string name) => ByName.TryGetValue(name, out var unit) ? unit : null;

    /// <exception cref="SqlException">The name is no unit.</exception>
    public static TimeUnit Parse(string name) =>
        Find(name) ?? throw new SqlException(SqlState.InvalidParameter, $"unit \"{name}\" not recognized");

    /// <summary>The microseconds of a unit of up to a week; null for the others.</summary>
    public static long? Length(this TimeUnit unit) => unit switch
    {
        TimeUnit.Microsecond => 1,
        TimeUnit.Millisecond => Times.Millisecond,
        TimeUnit.Second => Times.Second,
        TimeUnit.Minute => Times.Minute,
        TimeUnit.Hour => Times.Hour,
        TimeUnit.Day => Times.Day,
        TimeUnit.Week => Times.Week,
        _ => null,
    };

    /// <summary>The months of a unit of at least a month; null for the others.</summary>
    public static int? Months(this TimeUnit unit) => unit switch
    {
        TimeUnit.Month => 1,
        TimeUnit.Quarter => 3,
        TimeUnit.Year => 12,
        TimeUnit.Decade => 120,
        TimeUnit.Century => 1200,
        TimeUnit.Millennium => 12_000,
        _ => null,
    };

    /// <summary>Drops the parts of an interval that are below a unit.</summary>
    public static SqlInterval Truncate(this SqlInterval span, TimeUnit unit) => unit switch
    {
        < TimeUnit.Day => span with { Micros = span.Micros - (span.Micros % unit.Length()!.Value) },
        TimeUnit.Day => span with { Micros = 0 },
        _ when unit.Months() is { } months => new(span.Months - (span.Months % months), 0, 0),
        _ => throw unit.NotFor(SqlType.Interval),
    };

    public static SqlException NotFor(this TimeUnit unit, SqlType type) =>
        SqlException.Unsupported($"unit \"{unit.ToString().ToLowerInvariant()}\" of type {type}");
}
