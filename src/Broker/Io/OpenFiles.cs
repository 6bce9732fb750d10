using System.Runtime.InteropServices;

namespace Millrace.Broker.Io;

/// <summary>Divides the files and sockets that this process may have open among their users.</summary>
/// <remarks>The runtime aborts when it cannot open a pipe for a new thread, so the limit must not be reached.</remarks>
internal static partial class OpenFiles
{
    private const int Unknown = 1024;
    private const int MinForLogs = 16;
    private const int MaxReservedForLogs = 1024;

    /// <summary>The runtime keeps two descriptors for each assembly that it has loaded.</summary>
    private const int ForRuntime = 320;

    private const int MinClients = 16;

    /// <summary>Windows has no such limit, but a loop can wait for no more sockets.</summary>
    private const int OfWindows = 65_536;

    /// <summary>The soft limit, which .NET raises at the start.</summary>
    public static int Limit => OperatingSystem.IsWindows() ? OfWindows
        : GetLimit(ResourceOpenFiles, out var limit) == 0 ? (int)Math.Min(limit.Soft, int.MaxValue) : Unknown;

    /// <summary>The descriptors for logs: an eighth of the limit, as they may need twice that for a while.</summary>
    public static int ForLogs => Math.Max(Limit / 8, MinForLogs);

    /// <summary>The part of <see cref="ForLogs"/> that connections can never take.</summary>
    public static int ReservedForLogs => Math.Min(ForLogs, MaxReservedForLogs);

    /// <summary>A new descriptor gets the lowest free number, so one from here on shows that they get scarce.</summary>
    public static int FirstScarce => Limit / 2;

    /// <summary>The descriptors per loop that unsent responses may keep open, even for deleted files.</summary>
    public static int ToLendPerLoop => ReservedForLogs / 8;

    /// <summary>The maximum number of HTTP connections.</summary>
    public static int ForHttp => Math.Clamp(Limit / 16, 8, 4096);

    /// <summary>The highest descriptor number that a Kafka client connection may keep.</summary>
    public static int LastForClients => Limit - ForHttp - ReservedForLogs - ForConnectors;

    private static int ResourceOpenFiles => OperatingSystem.IsMacOS() ? 8 : 7;

    private static int ForConnectors => Math.Min(Limit / 32, 1024);

    /// <summary>The maximum number of Kafka client connections: what all other users leave.</summary>
    public static int ForClients(int loops) => Math.Max(
        Limit - ForRuntime - ForConnectors - ForHttp - (2 * ReservedForLogs)
            - Math.Min(loops * ToLendPerLoop, Limit / 8),
        MinClients);

    /// <summary>The descriptors that are open now. Not for Windows.</summary>
    public static IEnumerable<int> Descriptors() => Directory
        .EnumerateFileSystemEntries(OperatingSystem.IsLinux() ? "/proc/self/fd" : "/dev/fd")
        .Select(path => int.Parse(Path.GetFileName(path)));

    [StructLayout(LayoutKind.Sequential)]
    private struct ResourceLimit
    {
        public ulong Soft;
        public ulong Hard;
    }

    [LibraryImport("libc", EntryPoint = "getrlimit")]
    private static partial int GetLimit(int resource, out ResourceLimit limit);
}
