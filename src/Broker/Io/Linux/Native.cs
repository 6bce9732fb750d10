using System.Runtime.InteropServices;
using Millrace.Core.Log;

namespace Millrace.Broker.Io.Linux;

/// <summary>
/// File operations of the C library, by descriptor. .NET's own need three system calls per open (they lock and stat the
/// file), report success for a failed flush, and throw several exception types. Here every failure is an
/// <see cref="IOException"/> that names the call and the file; a full disk is a <see cref="DiskFullException"/>.
/// </summary>
internal static partial class Native
{
    private const int NotFound = 2;
    private const int Interrupted = 4;
    private const int Again = 11;
    private const int AccessDenied = 13;
    private const int TooManyFilesInSystem = 23;
    private const int TooManyFiles = 24;
    private const int NotADirectory = 20;
    private const int Exists = 17;
    private const int NoSpace = 28;
    private const int NotSupported = 95;
    private const int QuotaExceeded = 122;

    private const string FlushCall = "fsync";
    private const int ReadOnly = 0;
    private const int ReadWrite = 2;
    private const int Create = 0x40;
    private const int CloseOnExec = 0x80000;
    private const int AnyoneMayReadAndWrite = 0x1B6; // reduced by the process's umask
    private const int AnyoneMayEnter = 0x1FF;
    private const int KeepSize = 1;
    private const int FromEnd = 2;
    private const int DontNeed = 4;
    private const int NoWait = 8;
    private const int WorkingDirectory = -100;
    private const int CacheStat = 451;

    /// <summary>Opens a file for reading and writing, or read-only if it is not writable.</summary>
    /// <exception cref="TooManyOpenFilesException">The process or the system has no descriptor left.</exception>
    public static int Open(string path, bool create)
    {
        int descriptor;
        while ((descriptor = OpenCall(
            path, ReadWrite | CloseOnExec | (create ? Create : 0), AnyoneMayReadAndWrite)) < 0)
        {
            if (Marshal.GetLastPInvokeError() == AccessDenied
                && (descriptor = OpenCall(path, ReadOnly | CloseOnExec, 0)) >= 0)
                break;
            ThrowUnlessInterrupted("open", path);
        }

        return descriptor;
    }

    /// <summary>Opens a file or a directory for reading.</summary>
    public static int OpenReadOnly(string path)
    {
        int descriptor;
        while ((descriptor = OpenCall(path, ReadOnly | CloseOnExec, 0)) < 0)
            ThrowUnlessInterrupted("open", path);
        return descriptor;
    }

    /// <summary>Closes a descriptor. Errors are ignored, because an earlier flush has reported them.</summary>
    public static void Close(int descriptor) => CloseCall(descriptor);

    public static long Length(int descriptor, string path)
    {
        var length = SeekCall(descriptor, 0, FromEnd);
        if (length < 0)
            ThrowUnlessInterrupted("lseek", path);
        return length;
    }

    /// <summary>Fills the destination; fewer bytes only at the end of the file.</summary>
    public static int Read(int descriptor, long position, Span<byte> destination, string path)
    {
        var total = 0;
        while (total < destination.Length)
        {
            var rest = destination[total..];
            var count = ReadCall(descriptor, ref MemoryMarshal.GetReference(rest), rest.Length, position + total);
            if (count == 0)
                break;
            if (count > 0)
                total += (int)count;
            else
                ThrowUnlessInterrupted("read", path);
        }

        return total;
    }

    public static void Write(int descriptor, long position, ReadOnlySpan<byte> source, string path)
    {
        while (!source.IsEmpty)
        {
            var count = WriteCall(descriptor, in MemoryMarshal.GetReference(source), source.Length, position);
            if (count < 0)
            {
                ThrowUnlessInterrupted("write", path);
                continue;
            }

            source = source[(int)count..];
            position += count;
        }
    }

    public static void Truncate(int descriptor, long length, string path)
    {
        while (TruncateCall(descriptor, length) != 0)
            ThrowUnlessInterrupted("ftruncate", path);
    }

    /// <summary>Makes a file's content and length durable.</summary>
    /// <exception cref="IOException">The flush failed.</exception>
    public static void Fdatasync(int descriptor, string path)
    {
        while (FdatasyncCall(descriptor) != 0)
            ThrowUnlessInterrupted(FlushCall, path);
    }

    /// <summary>Makes the names in a directory durable.</summary>
    /// <exception cref="IOException">The flush failed, or the directory does not exist.</exception>
    public static void FsyncDirectory(string path)
    {
        var directory = OpenReadOnly(path);
        try
        {
            while (FsyncCall(directory) != 0)
                ThrowUnlessInterrupted(FlushCall, path);
        }
        finally
        {
            CloseCall(directory);
        }
    }

    /// <summary>
    /// Makes all files and directories of a directory's file system durable. The fsync flushes the device's cache once
    /// more, because ext4 without a journal writes its last metadata after the cache flush of syncfs.
    /// </summary>
    /// <exception cref="IOException">A write in the file system has failed since the directory was opened.</exception>
    public static void Syncfs(int directory, string path)
    {
        while (SyncfsCall(directory) != 0 || FsyncCall(directory) != 0)
            ThrowUnlessInterrupted(FlushCall, path);
    }

    /// <summary>The device of the file system that holds a path, after symbolic links; -1 if it is unknown.</summary>
    public static unsafe long DeviceOf(string path)
    {
        var fields = stackalloc long[32]; // struct statx, whose major and minor device numbers are at byte 136
        return StatxCall(WorkingDirectory, path, 0, 0, fields) == 0 ? fields[17] : -1;
    }

    /// <summary>The magic number of the file system that holds an open file; 0 if it is unknown.</summary>
    public static unsafe long FileSystemType(int descriptor)
    {
        var fields = stackalloc long[16]; // struct statfs, which begins with the type
        return FstatfsCall(descriptor, fields) == 0 ? fields[0] : 0;
    }

    /// <summary>
    /// Allocates disk space for the first bytes of a file without changing its length. Does nothing if the file system
    /// does not support that.
    /// </summary>
    /// <exception cref="DiskFullException">There is not enough disk space.</exception>
    public static void Reserve(int descriptor, long length, string path)
    {
        while (Fallocate(descriptor, KeepSize, 0, length) != 0)
        {
            if (Marshal.GetLastPInvokeError() == NotSupported)
                return;
            ThrowUnlessInterrupted("fallocate", path);
        }
    }

    /// <summary>
    /// Evicts a range's clean pages from the page cache. Dirty pages stay, and no writeback error is consumed.
    /// </summary>
    public static void Evict(int descriptor, long position, long length) =>
        AdviseCall(descriptor, position, length, DontNeed);

    /// <summary>
    /// Whether the page at a file position is in the page cache; also true if unknown. Without cachestat (before Linux
    /// 6.5, or under a seccomp filter), a non-blocking read is the probe.
    /// </summary>
    public static unsafe bool IsCached(int descriptor, long position)
    {
        var range = stackalloc long[] { position, 1 };
        var counts = stackalloc long[5]; // cached pages first
        if (SystemCall(CacheStat, descriptor, range, counts, 0) == 0)
            return counts[0] > 0;
        var oneByte = stackalloc long[] { (long)counts, 1 };
        return ReadCall(descriptor, oneByte, 1, position, NoWait) >= 0 || Marshal.GetLastPInvokeError() != Again;
    }

    public static void Rename(string from, string to)
    {
        if (RenameCall(from, to) != 0)
            throw Failure("rename", from);
    }

    /// <summary>Deletes a file. Does nothing if it does not exist.</summary>
    public static void Unlink(string path)
    {
        if (UnlinkCall(path) != 0 && Marshal.GetLastPInvokeError() != NotFound)
            throw Failure("unlink", path);
    }

    /// <summary>Creates a directory unless it exists. The parent must exist.</summary>
    public static void MakeDirectory(string path)
    {
        if (MakeDirectoryCall(path, AnyoneMayEnter) != 0 && Marshal.GetLastPInvokeError() != Exists)
            throw Failure("mkdir", path);
    }

    /// <exception cref="IOException">The path is missing, or on a disk that has failed or is read-only.</exception>
    public static void CheckWritable(string path)
    {
        const int write = 2;
        if (AccessCall(path, write) != 0)
            throw Failure("access", path);
    }

    public static bool PathExists(string path)
    {
        if (AccessCall(path, 0) == 0)
            return true;
        return Marshal.GetLastPInvokeError() is NotFound or NotADirectory ? false : throw Failure("access", path);
    }

    private static void ThrowUnlessInterrupted(string call, string path)
    {
        if (Marshal.GetLastPInvokeError() != Interrupted)
            throw Failure(call, path);
    }

    private static IOException Failure(string call, string path)
    {
        var error = Marshal.GetLastPInvokeError();
        var message = $"{path}: {Marshal.GetPInvokeErrorMessage(error)} ({call})";
        return error switch
        {
            // A flush that finds the disk full has lost data, so it is not a retriable DiskFullException.
            NoSpace or QuotaExceeded when call != FlushCall => new DiskFullException(message),
            NotFound => new FileNotFoundException(message, path),
            TooManyFiles or TooManyFilesInSystem => new TooManyOpenFilesException(message),
            _ => new IOException(message, error),
        };
    }

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int OpenCall(string path, int flags, int mode);

    [LibraryImport("libc", EntryPoint = "close")]
    private static partial int CloseCall(int descriptor);

    [LibraryImport("libc", EntryPoint = "lseek", SetLastError = true)]
    private static partial long SeekCall(int descriptor, long offset, int whence);

    [LibraryImport("libc", EntryPoint = "pread", SetLastError = true)]
    private static partial nint ReadCall(int descriptor, ref byte buffer, nint count, long offset);

    [LibraryImport("libc", EntryPoint = "preadv2", SetLastError = true)]
    private static unsafe partial nint ReadCall(int descriptor, long* places, int count, long offset, int flags);

    [LibraryImport("libc", EntryPoint = "pwrite", SetLastError = true)]
    private static partial nint WriteCall(int descriptor, ref readonly byte buffer, nint count, long offset);

    [LibraryImport("libc", EntryPoint = "ftruncate", SetLastError = true)]
    private static partial int TruncateCall(int descriptor, long length);

    [LibraryImport("libc", EntryPoint = "fdatasync", SetLastError = true)]
    private static partial int FdatasyncCall(int descriptor);

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static partial int FsyncCall(int descriptor);

    [LibraryImport("libc", EntryPoint = "syncfs", SetLastError = true)]
    private static partial int SyncfsCall(int descriptor);

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static unsafe partial int StatxCall(int directory, string path, int flags, uint mask, long* fields);

    [LibraryImport("libc", EntryPoint = "fstatfs")]
    private static unsafe partial int FstatfsCall(int descriptor, long* fields);

    [LibraryImport("libc", EntryPoint = "fallocate", SetLastError = true)]
    private static partial int Fallocate(int descriptor, int mode, long offset, long length);

    [LibraryImport("libc", EntryPoint = "posix_fadvise")]
    private static partial int AdviseCall(int descriptor, long position, long length, int advice);

    [LibraryImport("libc", EntryPoint = "syscall")]
    private static unsafe partial nint SystemCall(nint number, nint descriptor, long* range, long* counts, nint flags);

    [LibraryImport("libc", EntryPoint = "rename", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int RenameCall(string from, string to);

    [LibraryImport("libc", EntryPoint = "unlink", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int UnlinkCall(string path);

    [LibraryImport("libc", EntryPoint = "mkdir", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int MakeDirectoryCall(string path, int mode);

    [LibraryImport("libc", EntryPoint = "access", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int AccessCall(string path, int mode);
}

/// <summary>The process (ulimit -n) or the system is out of descriptors. Handled like a full disk.</summary>
internal sealed class TooManyOpenFilesException(string message) : DiskFullException(message);
