using System.Runtime.InteropServices;
using System.Text;
using Millrace.Base.Io;

namespace Millrace.ObjectStores;

/// <summary>The system calls that a <see cref="FileStore"/> needs and .NET lacks.</summary>
internal static class DurableFiles
{
    /// <summary>Windows has no such call, so there the first write reports a refusal.</summary>
    public static bool IsWritable(string path) =>
        OperatingSystem.IsWindows() || Access(Terminated(path), 2 /* W_OK */) == 0;

    /// <summary>
    /// Gives a file a name unless that exists; the file may lose its former name. Outside Windows, .NET's move checks
    /// and renames in two steps.
    /// </summary>
    public static bool TryLink(string file, string name)
    {
        if (OperatingSystem.IsWindows())
            return TryMove(file, name);
        var isLinked = Link(Terminated(file), Terminated(name)) == 0;
        if (!isLinked && Marshal.GetLastPInvokeError() != 17 /* EEXIST */)
            throw new IOException($"Cannot create {name}: {Marshal.GetLastPInvokeErrorMessage()}");
        return isLinked;
    }

    public static void Write(string path, ReadOnlySpan<byte> content)
    {
        using var file = File.OpenHandle(path, FileMode.CreateNew, FileAccess.Write);
        RandomAccess.Write(file, content, 0);
        StableStorage.Flush(file, path);
    }

    /// <summary>
    /// A file's time of birth, which a copy cannot preserve; null if it is unknown. If the file system has none, it is
    /// the ctime, which chown and chmod change too.
    /// </summary>
    public static DateTimeOffset? BirthTimeOf(string path)
    {
        const uint ChangeTime = 0x80, BirthTime = 0x800;
        if (!OperatingSystem.IsLinux())
            return File.Exists(path) ? new DateTimeOffset(File.GetCreationTimeUtc(path)) : null;

        // A struct statx begins with the mask of its valid fields. It has the birth at byte 80 and the ctime at 96.
        var fields = new long[32];
        if (Statx(-100 /* AT_FDCWD */, Terminated(path), 0, ChangeTime | BirthTime, fields) != 0)
            return null;
        var at = (fields[0] & BirthTime) != 0 && fields[10] > 0 ? 10 : 12;
        var (seconds, nanoseconds) = (fields[at], (uint)fields[at + 1]);
        return DateTimeOffset.FromUnixTimeSeconds(seconds).AddTicks(nanoseconds / TimeSpan.NanosecondsPerTick);
    }

    private static bool TryMove(string file, string name)
    {
        try
        {
            BusyFiles.Retry(() => File.Move(file, name, overwrite: false));
            return true;
        }
        catch (IOException) when (File.Exists(name))
        {
            return false;
        }
    }

    private static byte[] Terminated(string path) => Encoding.UTF8.GetBytes(path + '\0');

    [DllImport("libc", EntryPoint = "statx")]
    private static extern int Statx(int directory, byte[] path, int flags, uint mask, [Out] long[] fields);

    [DllImport("libc", EntryPoint = "access")]
    private static extern int Access(byte[] path, int mode);

    [DllImport("libc", EntryPoint = "link", SetLastError = true)]
    private static extern int Link(byte[] file, byte[] name);
}
