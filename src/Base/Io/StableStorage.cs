using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Millrace.Base.Io;

/// <summary>
/// Flushes on Linux, macOS and Windows. .NET's own flush reports success after some failures, and has none for a
/// directory. The exception of a failed flush has no error number, so that it is never taken for a retriable one.
/// </summary>
public static partial class StableStorage
{
    private const int Interrupted = 4;
    private const int CloseOnExecOfLinux = 0x80000;
    private const int CloseOnExecOfMacOs = 0x1000000;
    private const int FullFsync = 51;

    /// <summary>FILE_FLAG_BACKUP_SEMANTICS, without which Windows opens no directory.</summary>
    private const FileOptions BackupSemantics = (FileOptions)0x02000000;

    /// <summary>Makes a file's content and length durable.</summary>
    /// <exception cref="IOException">The flush failed.</exception>
    public static void Flush(SafeFileHandle file, string path)
    {
        if (!TryFlush(file, isDirectory: false))
            throw FlushFailure(path);
    }

    /// <summary>
    /// Makes the names in a directory durable. Windows does not document that, so a file system may refuse it there.
    /// </summary>
    /// <exception cref="IOException">The flush failed, or the directory cannot be opened.</exception>
    public static void FlushDirectory(string path)
    {
        using var directory = OpenDirectory(path);
        if (directory is not null && !TryFlush(directory, isDirectory: true) && !IsRefusedByWindows())
            throw FlushFailure(path);
    }

    private static bool TryFlush(SafeFileHandle file, bool isDirectory)
    {
        if (OperatingSystem.IsWindows())
            return FlushFileBuffers(file);
        while (FlushOnUnix(file, isDirectory) != 0)
        {
            if (Marshal.GetLastPInvokeError() != Interrupted)
                return false;
        }

        return true;
    }

    private static int FlushOnUnix(SafeFileHandle file, bool isDirectory)
    {
        if (!OperatingSystem.IsMacOS())
            return isDirectory ? fsync(file) : fdatasync(file);

        // The fsync of macOS leaves the data in the drive's cache. Only a file system without F_FULLFSYNC gets it.
        const int InvalidArgument = 22, NoSuchControl = 25, NotSupported = 45;
        if (fcntl(file, FullFsync) == 0)
            return 0;
        return Marshal.GetLastPInvokeError() is InvalidArgument or NoSuchControl or NotSupported ? fsync(file) : -1;
    }

    private static bool IsRefusedByWindows()
    {
        const int InvalidFunction = 1, AccessDenied = 5, NotSupported = 50, InvalidParameter = 87;
        return OperatingSystem.IsWindows()
            && Marshal.GetLastPInvokeError() is InvalidFunction or AccessDenied or NotSupported or InvalidParameter;
    }

    /// <summary>Returns null if Windows denies the write access that its flush needs.</summary>
    private static SafeFileHandle? OpenDirectory(string path)
    {
        if (OperatingSystem.IsWindows())
        {
            try
            {
                return File.OpenHandle(
                    path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete, BackupSemantics);
            }
            catch (UnauthorizedAccessException)
            {
                return null;
            }
        }

        var flags = OperatingSystem.IsMacOS() ? CloseOnExecOfMacOs : CloseOnExecOfLinux;
        int descriptor;
        while ((descriptor = open(path, flags)) < 0)
        {
            if (Marshal.GetLastPInvokeError() is var error and not Interrupted)
                throw new IOException($"{path}: {Marshal.GetPInvokeErrorMessage(error)} (open)", error);
        }

        return new SafeFileHandle(descriptor, ownsHandle: true);
    }

    private static IOException FlushFailure(string path) =>
        new($"{path}: {Marshal.GetLastPInvokeErrorMessage()} (fsync)");

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int open(string path, int flags);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int fsync(SafeFileHandle file);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int fdatasync(SafeFileHandle file);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int fcntl(SafeFileHandle file, int command);

    [LibraryImport("kernel32", SetLastError = true)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool FlushFileBuffers(SafeFileHandle file);
}
