using System.Collections.Concurrent;
using Microsoft.Win32.SafeHandles;
using Millrace.Base.Io;
using static Millrace.Broker.Io.Disk.FileFailures;

namespace Millrace.Broker.Io.Disk;

/// <summary>
/// A disk's system calls through .NET, for any system. A descriptor is the value of an open handle, which has 32
/// significant bits also on Windows.
/// </summary>
internal sealed class PortableFileCalls : IFileCalls
{
    public static readonly PortableFileCalls Instance = new();

    /// <summary>Without <see cref="FileShare.Delete"/>, Windows neither renames nor deletes an open file.</summary>
    private const FileShare Shared = FileShare.ReadWrite | FileShare.Delete;

    private readonly ConcurrentDictionary<int, SafeFileHandle> _open = [];

    public int Open(string path, bool create)
    {
        var descriptor = -1;
        GuardName(() =>
        {
            var handle = OpenHandle(path, create);
            descriptor = (int)handle.DangerousGetHandle();
            _open[descriptor] = handle;
        });
        return descriptor;
    }

    public void Close(int descriptor)
    {
        if (_open.TryRemove(descriptor, out var handle))
            handle.Dispose();
    }

    public long Length(int descriptor, string path) => RandomAccess.GetLength(_open[descriptor]);

    public int Read(int descriptor, long position, Span<byte> destination, string path)
    {
        var handle = _open[descriptor];
        var total = 0;
        try
        {
            while (total < destination.Length
                && RandomAccess.Read(handle, destination[total..], position + total) is > 0 and var count)
                total += count;
            return total;
        }
        catch (Exception failure) when (IsOfFile(failure))
        {
            throw Translated(failure);
        }
    }

    public void Write(int descriptor, long position, ReadOnlySpan<byte> source, string path)
    {
        try
        {
            RandomAccess.Write(_open[descriptor], source, position);
        }
        catch (Exception failure) when (IsOfFile(failure))
        {
            throw Translated(failure);
        }
    }

    public void Truncate(int descriptor, long length, string path) =>
        Guard(() => RandomAccess.SetLength(_open[descriptor], length));

    public void Flush(int descriptor, string path) => StableStorage.Flush(_open[descriptor], path);

    public void FlushDirectory(string path) => GuardName(() => StableStorage.FlushDirectory(path));

    /// <summary><see cref="Path.Exists"/> would take a failing disk for a missing file.</summary>
    public bool Exists(string path)
    {
        const FileAttributes Missing = (FileAttributes)(-1);
        var exists = false;
        Guard(() => exists = new FileInfo(path).Attributes != Missing);
        return exists;
    }

    public void Rename(string from, string to) => GuardName(() =>
    {
        if (Directory.Exists(from))
            Directory.Move(from, to);
        else
            File.Move(from, to, overwrite: true);
    });

    public void Delete(string path)
    {
        if (Exists(path))
            Guard(() => File.Delete(path));
    }

    /// <summary>.NET would create the parents too, and so write to the mount point of a disk that is gone.</summary>
    public void CreateDirectory(string path)
    {
        if (!Exists(Path.GetDirectoryName(path)!))
            throw new FileNotFoundException($"{path}: its parent directory does not exist (mkdir)", path);
        if (!Exists(path))
            Guard(() => Directory.CreateDirectory(path));
    }

    private static SafeFileHandle OpenHandle(string path, bool create)
    {
        try
        {
            return File.OpenHandle(path, create ? FileMode.OpenOrCreate : FileMode.Open, FileAccess.ReadWrite, Shared);
        }
        catch (UnauthorizedAccessException) when (!OperatingSystem.IsWindows() && File.Exists(path))
        {
            // Windows has no read-only files of ours, and denies access also while a file is being deleted.
            return File.OpenHandle(path, FileMode.Open, FileAccess.Read, Shared);
        }
    }

    /// <summary>A file whose directory is missing is itself missing.</summary>
    private static void GuardName(Action operation)
    {
        try
        {
            Guard(operation);
        }
        catch (DirectoryNotFoundException missing)
        {
            throw new FileNotFoundException(missing.Message, missing);
        }
    }
}
