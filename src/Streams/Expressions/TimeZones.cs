using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

/// <summary>Converts between instants and local times by PostgreSQL's rules. Times are in microseconds.</summary>
internal static class TimeZones
{
    /// <summary>
    /// PostgreSQL reads these as abbreviations with a fixed offset, although there are zones of the same names that
    /// have summer time.
    /// </summary>
    public static long? FixedOffsetOf(string name) => name.ToUpperInvariant() switch
    {
        "WET" => 0,
        "CET" or "MET" => Times.Hour,
        "EET" => 2 * Times.Hour,
        _ => null,
    };

    public static long OffsetAt(string zone, long instant) =>
        FixedOffsetOf(zone) ?? (Find(zone).GetUtcOffset(Times.ToDateTime(Times.Clamp(instant))).Ticks / 10);

    /// <summary>
    /// A local time that occurs twice has the offset after the change, and one that is skipped the offset before it.
    /// </summary>
    public static long InstantOf(string zone, long local)
    {
        var after = OffsetAt(zone, local + Times.Day);
        return local - (OffsetAt(zone, local - after) == after ? after : OffsetAt(zone, local - Times.Day));
    }

    /// <summary>The name becomes a path below the system's zone directory, so only a zone's characters pass.</summary>
    private static TimeZoneInfo Find(string id) =>
        id.All(c => char.IsAsciiLetterOrDigit(c) || c is '/' or '_' or '-' or '+')
        && TimeZoneInfo.TryFindSystemTimeZoneById(id, out var zone) ? zone
        : throw new SqlException(SqlState.InvalidParameter, $"time zone \"{id}\" not recognized")
        {
            Hint = "Use a name such as 'UTC' or 'America/New_York', with its capitals.",
        };
}
