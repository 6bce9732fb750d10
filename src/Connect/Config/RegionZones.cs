using System.Runtime.CompilerServices;
using NodaTime.TimeZones;

namespace Millrace.Connect.Config;

/// <summary>The system's time zones by their IANA names, such as Europe/Berlin.</summary>
public static class RegionZones
{
    /// <summary>Returns null if there is no such zone.</summary>
    public static TimeZoneInfo? Find(string name) =>
        TimeZoneInfo.TryFindSystemTimeZoneById(OperatingSystem.IsWindows() ? WindowsIdOf(name) : name, out var zone)
            ? zone
            : null;

    /// <summary>.NET needs ICU for this mapping. Not inlined, so that other systems do not load Noda Time.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static string WindowsIdOf(string name) =>
        TzdbDateTimeZoneSource.Default.TzdbToWindowsIds.GetValueOrDefault(name, name);
}
