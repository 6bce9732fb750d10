using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Millrace.ObjectStores;

/// <summary>The system calls that a <see cref="FileStore"/> needs and .NET lacks.</summary>
internal static class DurableFiles
{
    public static bool IsWritable(string path) => Access(Terminated(path), 2 /* W_OK */) == 0;

    /// <summary>Gives a file a second name unless that exists. .NET's move checks and renames in two steps.</summary>
    public static bool TryLink(string file, string name)
    {
        var isLinked = Link(Terminated(file), Terminated(name)) == 0;
        if (!isLinked && Marshal.GetLastPInvokeError() != 17 /* EEXIST */)
            throw new IOException($"Cannot create {name}: {Marshal.GetLastPInvokeErrorMessage()}");
        return isLinked;
    }

    public static void Write(string path, ReadOnlySpan<byte> content)
    {
        using var file = File.OpenHandle(path, FileMode.CreateNew, FileAccess.Write);
        RandomAccess.Write(file, content, 0);
        Sync(file, path);
    }

    /// <summary>.NET does not open directories.</summary>
    public static void Sync(string directory)
    {
        using var handle = new SafeFileHandle(Open(Terminated(directory), 0x80000 /* O_CLOEXEC */), ownsHandle: true);
        if (handle.IsInvalid)
            throw new IOException($"Cannot open {directory} to sync it");
        Sync(handle, directory);
    }

    /// <summary>.NET's own flush hides some of the errors.</summary>
    public static void Sync(SafeFileHandle handle, string path)
    {
        if (Fsync(handle) != 0)
            throw new IOException($"Cannot sync {path}: {Marshal.GetLastPInvokeErrorMessage()}");
    }

    /// <summary>
    /// A file's time of birth, which a copy cannot preserve; null if it is unknown. If the file system has none, it is
    /// the ctime, which chown and chmod change too.
    /// </summary>
    public static DateTimeOffset? BirthTimeOf(string path)
    {
        const uint ChangeTime = 0x80, BirthTime = 0x800;

        // A struct statx begins with the mask of its valid fields. It has the birth at byte 80 and the ctime at 96.
        var fields = new long[32];
        if (Statx(-100 /* AT_FDCWD */, Terminated(path), 0, ChangeTime | BirthTime, fields) != 0)
            return null;
        var at = (fields[0] & BirthTime) != 0 && fields[10] > 0 ? 10 : 12;
        var (seconds, nanoseconds) = (fields[at], (uint)fields[at + 1]);
        return DateTimeOffset.FromUnixTimeSeconds(seconds).AddTicks(nanoseconds / TimeSpan.NanosecondsPerTick);
    }

    private static byte[] Terminated(string path) => Encoding.UTF8.GetBytes(path + '\0');

    [DllImport("libc", EntryPoint = "open")]
    private static extern int Open(byte[] path, int flags);

    [DllImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static extern int Fsync(SafeFileHandle file);

    [DllImport("libc", EntryPoint = "statx")]
    private static extern int Statx(int directory, byte[] path, int flags, uint mask, [Out] long[] fields);

    [DllImport("libc", EntryPoint = "access")]
    private static extern int Access(byte[] path, int mode);

    [DllImport("libc", EntryPoint = "link", SetLastError = true)]
    private static extern int Link(byte[] file, byte[] name);
}
