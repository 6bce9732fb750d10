namespace Millrace.Connect.ClickHouse.Writing;

/// <summary>
/// A row's stored version is twice its record's. The odd number before it deletes the row at its former place. So no
/// two inserts tie, and one that arrives late changes nothing.
/// </summary>
internal static class Versions
{
    public static ulong OfRow(long version) => 2 * (ulong)version;

    public static ulong OfFormerPlace(long version) => OfRow(version) - 1;

    /// <summary>The SQL for the record's version up to which a stored version has all changes.</summary>
    public static string OfRecord(string stored) => $"toInt64(least(intDiv({stored}, 2), {long.MaxValue}))";
}
