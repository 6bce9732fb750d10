using System.Globalization;
using NodaTime;
using NodaTime.TimeZones;

namespace Millrace.Streams.Values;

/// <summary>A time zone as PostgreSQL reads its name. Times and offsets are in microseconds.</summary>
/// <remarks>The rules are NodaTime's, so that every node computes the same, whatever its system has.</remarks>
internal sealed class SqlTimeZone
{
    /// <summary>Abbreviations by their minutes east of UTC. They hide the zones CET, EET, MET and WET.</summary>
    internal static readonly Dictionary<string, int> Abbreviations = new (int Minutes, string Names)[]
    {
        (-600, "HST"), (-540, "AKST"), (-480, "PST AKDT"), (-420, "MST PDT"), (-360, "CST MDT"),
        (-300, "EST CDT COT PET"), (-240, "AST EDT BOT"), (-210, "NST"), (-180, "ADT BRT UYT"), (-150, "NDT"),
        (-120, "BRST"), (0, "GMT UCT UT UTC WET Z ZULU"), (60, "BST CET MET MEZ WAT"),
        (120, "CEST EET IST MEST MESZ SAST"), (180, "EAT EEST IDT"), (240, "MSD"), (300, "PKT"), (345, "NPT"),
        (390, "MMT"), (420, "ICT"), (480, "AWST HKT MYT PHT"), (540, "JST KST"), (570, "ACST"), (600, "AEST"),
        (630, "ACDT"), (660, "AEDT"), (720, "NZST"), (780, "NZDT"),
    }.SelectMany(row => row.Names.Split(' '), (row, name) => (name, row.Minutes))
        .ToDictionary(StringComparer.OrdinalIgnoreCase);

    private const int MaxOffsetHours = 168;

    private readonly DateTimeZone? _region;

    /// <summary>Whether it is the region's standard time all year, as its abbreviation means.</summary>
    private readonly bool _isStandard;

    private SqlTimeZone(string name, Func<long, ZonePeriod> periodAt, bool isFixed)
    {
        Name = name;
        PeriodAt = periodAt;
        IsUtc = isFixed && periodAt(0).Offset == 0;
    }

    private SqlTimeZone(DateTimeZone region, bool isStandard = false)
        : this(region.Id, instant => PeriodOf(IntervalAt(region, instant)), region.MinOffset == region.MaxOffset)
    {
        _region = region;
        _isStandard = isStandard;
    }

    public static SqlTimeZone Utc { get; } = new("UTC", _ => new(0, "UTC"), isFixed: true);

    /// <summary>Its name as the setting TimeZone shows it.</summary>
    public string Name { get; }

    /// <summary>Whether its offset is always zero.</summary>
    public bool IsUtc { get; }

    public Func<long, ZonePeriod> PeriodAt { get; }

    /// <summary>The region's name in the IANA database; null for an abbreviation or an offset.</summary>
    public string? Region => _isStandard ? null : _region?.Id;

    /// <summary>The ids of the IANA database, which is loaded when it is first needed.</summary>
    private static Dictionary<string, string> Ids =>
        field ??= DateTimeZoneProviders.Tzdb.Ids.ToDictionary(id => id, StringComparer.OrdinalIgnoreCase);

    public static SqlTimeZone Fixed(long offset)
    {
        var east = OffsetText(offset);
        return new($"<{east}>{(offset < 0 ? '+' : '-')}{east[1..]}", _ => new(offset, east), isFixed: true);
    }

    /// <summary>Writes an offset as +05, +05:30 or +05:30:15.</summary>
    public static string OffsetText(long offset, bool hasMinutes = false)
    {
        var clock = Times.FormatTime(Times.Floor(Math.Abs(offset), Times.Second));
        var omitted = offset % Times.Minute != 0 ? "" : hasMinutes || offset % Times.Hour != 0 ? ":00" : ":00:00";
        return (offset < 0 ? '-' : '+') + clock[..^omitted.Length];
    }

    /// <summary>
    /// Reads the setting TimeZone; null if it is invalid. It takes no abbreviation, but hours or an interval, which
    /// count eastward.
    /// </summary>
    public static SqlTimeZone? OfSetting(string text)
    {
        if (text.ToUpperInvariant() is "UTC" or "Z")
            return Utc;
        if (double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var hours))
            return OfSeconds(hours * 3600);
        if (text.Split('\'') is not [var word, var length, ""] || word.Trim().ToUpperInvariant() is not "INTERVAL")
            return RegionOrPosix(text);
        return IntervalText.Parse(length) is { Months: 0, Days: 0 } span ? OfSeconds(span.Micros / Times.Second) : null;

        static SqlTimeZone? OfSeconds(double east) =>
            Math.Abs(east) < MaxOffsetHours * 3600 ? Fixed((long)east * Times.Second) : null;
    }

    /// <summary>Finds an abbreviation, a region, or an offset in POSIX's form, in which "UTC+3" is west.</summary>
    public static SqlTimeZone? Find(string name)
    {
        if (Abbreviations.TryGetValue(name, out var minutes))
            return Fixed(minutes * Times.Minute);
        return RegionOfAbbreviation(name) is { } region
            ? new(DateTimeZoneProviders.Tzdb[region], isStandard: true) : RegionOrPosix(name);
    }

    /// <exception cref="SqlException">There is no such zone.</exception>
    public static SqlTimeZone Parse(string name) => Find(name)
        ?? throw new SqlException(SqlState.InvalidParameter, $"time zone \"{name}\" not recognized")
        {
            Hint = "Use a name such as 'UTC' or 'America/New_York'.",
        };

    public long LocalOf(long instant) => Times.Add(instant, OffsetAt(instant, _isStandard));

    /// <summary>
    /// A local time that occurs twice has the offset after the change, and one that is skipped the offset before it.
    /// </summary>
    public long InstantOf(long local)
    {
        if (!Times.IsFinite(local))
            return local;
        var after = OffsetAt(local + Times.Day);
        var offset = OffsetAt(local - after) == after ? after : OffsetAt(local - Times.Day);
        return Times.Checked(local - (_isStandard ? OffsetAt(local - offset, isStandard: true) : offset));
    }

    /// <summary>Writes an instant with its offset. It stays in UTC if its local year would be out of range.</summary>
    public string Format(long instant, bool hasMinutes = false)
    {
        if (!Times.IsFinite(instant))
            return Times.FormatTimestamp(instant);
        var local = instant + OffsetAt(instant);
        local = local == Times.Clamp(local) ? local : instant;
        return Times.FormatTimestamp(local) + OffsetText(local - instant, hasMinutes);
    }

    private static SqlTimeZone? RegionOrPosix(string name) =>
        Ids.TryGetValue(name, out var id) ? new(DateTimeZoneProviders.Tzdb[id])
        : PosixZone.Parse(name, out var isFixed) is { } rule ? new(name.ToUpperInvariant(), rule, isFixed) : null;

    private static ZoneInterval IntervalAt(DateTimeZone region, long instant) =>
        region.GetZoneInterval(Instant.FromUnixTimeTicks(Times.Clamp(instant) * 10));

    private static ZonePeriod PeriodOf(ZoneInterval interval) =>
        new(interval.WallOffset.Seconds * Times.Second, interval.Name);

    /// <summary>The abbreviations whose offset has changed over the years.</summary>
    private static string? RegionOfAbbreviation(string name) => name.ToUpperInvariant() switch
    {
        "ART" => "America/Argentina/Buenos_Aires",
        "MSK" => "Europe/Moscow",
        "SGT" => "Asia/Singapore",
        "VET" => "America/Caracas",
        _ => null,
    };

    private long OffsetAt(long instant, bool isStandard = false) => isStandard && _region is not null
        ? IntervalAt(_region, instant).StandardOffset.Seconds * Times.Second : PeriodAt(instant).Offset;
}
