namespace Millrace.Core.Log;

/// <summary>
/// A data directory. Paths are relative to it and separated by '/'. Every failure is an <see cref="IOException"/>; it
/// is a <see cref="DiskFullException"/> if the only problem is lack of disk space.
/// </summary>
internal interface IDisk
{
    /// <summary>The failure that took the whole directory offline; null while it is online.</summary>
    IOException? Failure => null;

    /// <summary>Opens a file for reading and writing, creating it if it is missing.</summary>
    IDiskFile Open(string path);

    bool Exists(string path);

    /// <summary>Deletes a file; does nothing if it is missing.</summary>
    void Delete(string path);

    /// <summary>
    /// Moves a file or directory, replacing any file at the destination. For an open file that stays in use, call
    /// <see cref="IDiskFile.MoveTo"/> instead.
    /// </summary>
    void Rename(string from, string to);

    /// <summary>Creates a directory unless it exists. The parent directory must exist.</summary>
    void CreateDirectory(string path);

    /// <summary>Deletes a directory recursively; does nothing if it is missing.</summary>
    void DeleteDirectory(string path);

    /// <summary>The names of the files and directories in a directory.</summary>
    IReadOnlyList<string> List(string path);

    /// <summary>Makes creations, deletions and renames in the directory durable ("" is the data directory).</summary>
    void FlushDirectory(string path);
}

/// <summary>
/// An open file. Reads, writes, a flush, a move and disposal may run concurrently. After disposal every operation
/// throws <see cref="FileClosedException"/>.
/// If the file is deleted or its directory is renamed while it is open, reads may keep working for a while or throw
/// <see cref="FileNotFoundException"/> at any time. A deleted file occupies disk space until it is disposed, and must
/// be disposed before another file of the same name is created.
/// </summary>
internal interface IDiskFile : IDisposable
{
    long Length { get; }

    /// <summary>Fills the destination; fewer bytes only at the end of the file.</summary>
    int Read(long position, Span<byte> destination);

    /// <summary>Like <see cref="Read"/>, but from the device, and without adding to the page cache.</summary>
    int ReadUncached(long position, Span<byte> destination) => Read(position, destination);

    /// <summary>
    /// Whether a range of the file, which is <paramref name="end"/> bytes long, can be read without waiting for the
    /// disk. This is an estimate, and affects performance only.
    /// </summary>
    bool IsCached(long position, int length, long end) => true;

    /// <summary>Waits until a range is in memory. Read errors are left for the subsequent read to report.</summary>
    void Prefetch(long position, int length)
    {
    }

    /// <exception cref="DiskFullException">The disk is full; part of the data may have been written.</exception>
    void Write(long position, ReadOnlySpan<byte> source);

    /// <summary>Makes what was written durable.</summary>
    /// <exception cref="IOException">The data may be lost, and a second flush would not restore it. This includes a
    /// full disk that is detected only at flush time: <see cref="DiskFullException"/> means that no flush was
    /// attempted.</exception>
    void Flush();

    void Truncate(long length);

    /// <summary>
    /// Allocates disk space for the first <paramref name="length"/> bytes without extending the file, so that writes to
    /// them cannot fail on a full disk.
    /// </summary>
    /// <exception cref="DiskFullException">There is not enough disk space.</exception>
    void Reserve(long length);

    /// <summary>Renames the file, replacing any file at the destination. The file stays open.</summary>
    void MoveTo(string path);

    /// <summary>
    /// Acquires the operating system's file descriptor, which stays open until it is released, even after disposal.
    /// Returns -1 if the file has no descriptor.
    /// </summary>
    int AcquireDescriptor() => -1;

    /// <summary>Releases one acquisition of the file descriptor.</summary>
    void ReleaseDescriptor()
    {
    }
}

/// <summary>A write failed only for lack of disk space; it may succeed later.</summary>
internal class DiskFullException(string message, Exception? inner = null) : IOException(message, inner);

/// <summary>The file was disposed.</summary>
internal sealed class FileClosedException(string message) : IOException(message);
