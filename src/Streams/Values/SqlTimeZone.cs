using System.Globalization;
using System.Text.RegularExpressions;
using NodaTime;

namespace Millrace.Streams.Values;

/// <summary>A time zone as PostgreSQL reads its name. Times and offsets are in microseconds.</summary>
/// <remarks>The rules are NodaTime's, so that every node computes the same, whatever its system has.</remarks>
internal sealed partial class SqlTimeZone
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

    private readonly DateTimeZone? _region;
    private readonly long _offset;

    /// <summary>Whether it is the region's standard time all year, as its abbreviation means.</summary>
    private readonly bool _isStandard;

    private SqlTimeZone(DateTimeZone? region, long offset = 0, bool isStandard = false)
    {
        _region = region;
        _offset = offset;
        _isStandard = isStandard;
    }

    /// <summary>The region's name in the IANA database; null for an abbreviation or an offset.</summary>
    public string? Region => _isStandard ? null : _region?.Id;

    /// <summary>The ids of the IANA database, which is loaded when it is first needed.</summary>
    private static Dictionary<string, string> Ids =>
        field ??= DateTimeZoneProviders.Tzdb.Ids.ToDictionary(id => id, StringComparer.OrdinalIgnoreCase);

    public static SqlTimeZone Fixed(long offset) => new(null, offset);

    /// <summary>Finds an abbreviation, a region, or an offset in POSIX's form, in which "UTC+3" is west.</summary>
    public static SqlTimeZone? Find(string name)
    {
        if (Abbreviations.TryGetValue(name, out var minutes))
            return Fixed(minutes * Times.Minute);
        if (RegionOfAbbreviation(name) is { } region)
            return new(DateTimeZoneProviders.Tzdb[region], isStandard: true);
        if (Ids.TryGetValue(name, out var id))
            return new(DateTimeZoneProviders.Tzdb[id]);
        if (Posix().Match(name) is not { Success: true, Groups: var parts })
            return null;
        var west = (Part("hours") * Times.Hour) + (Part("minutes") * Times.Minute) + (Part("seconds") * Times.Second);
        return Fixed(parts["sign"].Value == "-" ? west : -west);

        int Part(string part) =>
            parts[part].Success ? int.Parse(parts[part].ValueSpan, CultureInfo.InvariantCulture) : 0;
    }

    /// <exception cref="SqlException">There is no such zone.</exception>
    public static SqlTimeZone Parse(string name) => Find(name)
        ?? throw new SqlException(SqlState.InvalidParameter, $"time zone \"{name}\" not recognized")
        {
            Hint = "Use a name such as 'UTC' or 'America/New_York'.",
        };

    public long LocalOf(long instant) => Times.Checked(instant + OffsetAt(instant, _isStandard));

    /// <summary>
    /// A local time that occurs twice has the offset after the change, and one that is skipped the offset before it.
    /// </summary>
    public long InstantOf(long local)
    {
        var after = OffsetAt(local + Times.Day);
        var offset = OffsetAt(local - after) == after ? after : OffsetAt(local - Times.Day);
        return Times.Checked(local - (_isStandard ? OffsetAt(local - offset, isStandard: true) : offset));
    }

    /// <summary>The abbreviations whose offset has changed over the years.</summary>
    private static string? RegionOfAbbreviation(string name) => name.ToUpperInvariant() switch
    {
        "ART" => "America/Argentina/Buenos_Aires",
        "MSK" => "Europe/Moscow",
        "SGT" => "Asia/Singapore",
        "VET" => "America/Caracas",
        _ => null,
    };

    private long OffsetAt(long instant, bool isStandard = false)
    {
        if (_region is null)
            return _offset;
        var period = _region.GetZoneInterval(Instant.FromUnixTimeTicks(Times.Clamp(instant) * 10));
        return (isStandard ? period.StandardOffset : period.WallOffset).Seconds * Times.Second;
    }

    [GeneratedRegex(
        @"\A[A-Za-z]*(?<sign>[-+])?(?<hours>[0-9]{1,2})(:(?<minutes>[0-5]?[0-9])(:(?<seconds>[0-5]?[0-9]))?)?\z")]
    private static partial Regex Posix();
}
