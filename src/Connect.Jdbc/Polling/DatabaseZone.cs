using System.Globalization;
using System.Text.RegularExpressions;
using Millrace.Connect.Config;

namespace Millrace.Connect.Jdbc.Polling;

/// <summary>The zone of db.timezone. Times are seconds since 1970. Immutable.</summary>
internal sealed partial class DatabaseZone(TimeZoneInfo zone)
{
    private const int MaxOffsetHours = 14;
    private const long MinSeconds = -62_135_596_800;
    private const long MaxSeconds = 253_402_300_799;

    /// <summary>Finds a zone by its name or its fixed offset; null if there is none.</summary>
    public static DatabaseZone? Find(string name)
    {
        if (name is "UTC" or "Z")
            return new(TimeZoneInfo.Utc);
        if (FixedOffset().Match(name) is not { Success: true, Groups: var parts })
            return RegionZones.Find(name) is { } named ? new(named) : null;
        var size = new TimeSpan(Number("hours"), Number("minutes"), 0);
        return size.TotalHours > MaxOffsetHours ? null
            : new(TimeZoneInfo.CreateCustomTimeZone(name, parts["sign"].Value == "-" ? -size : size, name, name));

        int Number(string part) => int.Parse("0" + parts[part].Value, CultureInfo.InvariantCulture);
    }

    /// <summary>The seconds by which the zone's clocks are ahead of UTC at an instant.</summary>
    public int OffsetAt(long instant) => (int)zone.GetUtcOffset(TimeOf(instant)).TotalSeconds;

    /// <summary>The instant of a local time. A time that occurs twice is the later one, as in JDBC.</summary>
    /// <exception cref="FormatException">The zone's clocks have skipped that time.</exception>
    public long InstantOf(long local)
    {
        var time = DateTime.SpecifyKind(TimeOf(local), DateTimeKind.Unspecified);
        return !zone.IsInvalidTime(time) ? local - (long)zone.GetUtcOffset(time).TotalSeconds
            : throw new FormatException($"the time does not exist in db.timezone={zone.Id}");
    }

    /// <summary>The same, but a time that occurs twice is the earlier one, as in java.time.</summary>
    public long EarlierInstantOf(long local)
    {
        var time = DateTime.SpecifyKind(TimeOf(local), DateTimeKind.Unspecified);
        return zone.IsAmbiguousTime(time) ? local - (long)zone.GetAmbiguousTimeOffsets(time).Max().TotalSeconds
            : InstantOf(local);
    }

    /// <summary>Times outside .NET's calendar have the offset of its first or last day.</summary>
    private static DateTime TimeOf(long seconds) =>
        DateTime.UnixEpoch.AddTicks(Math.Clamp(seconds, MinSeconds, MaxSeconds) * TimeSpan.TicksPerSecond);

    [GeneratedRegex(@"\A(UTC|GMT|UT)?(?<sign>[+-])(?<hours>[0-9]{1,2})(:?(?<minutes>[0-5][0-9]))?\z")]
    private static partial Regex FixedOffset();
}
