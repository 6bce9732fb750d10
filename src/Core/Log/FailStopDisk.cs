using Millrace.Core.Log.Segments;
using Millrace.Core.Model;

namespace Millrace.Core.Log;

/// <summary>
/// A disk that accepts no write or flush after one has failed, because the kernel may drop the pages that it could not
/// write and report the next flush as a success. Logs on it go offline. Owned by the node; thread-safe.
/// 1. <see cref="Failure"/> is the first failure and never changes.
/// 2. A full disk, a closed file and a deleted file are not failures.
/// 3. No write or flush that starts after the failure reaches the disk, and no flush in progress succeeds.
/// </summary>
/// <param name="disk">The underlying disk.</param>
/// <param name="name">The data directory, as the operator knows it.</param>
internal sealed class FailStopDisk(IDisk disk, string name) : IDisk
{
    private IOException? _failure;
    private int _runningFlushes;
    private long _returnedFlushes;

    /// <summary>The first failed write or flush; null if there was none.</summary>
    public IOException? Failure => Volatile.Read(ref _failure);

    /// <summary>For a <see cref="StallTimer"/>: it stays the same while flushes run and none of them returns.</summary>
    public long AwaitedFlush =>
        Volatile.Read(ref _runningFlushes) > 0 ? Volatile.Read(ref _returnedFlushes) + 1 : StallTimer.Idle;

    /// <summary>Stops the disk for a failure that was found in another way.</summary>
    public void Fail(IOException failure) => Interlocked.CompareExchange(ref _failure, failure, null);

    /// <summary>Compaction flushes a whole segment at once, which can take long on a healthy disk.</summary>
    public IDiskFile Open(string path) =>
        new FailStopFile(this, disk.Open(path), isTimed: !path.EndsWith(SwapFiles.Cleaned, StringComparison.Ordinal));

    public bool Exists(string path) => disk.Exists(path);

    public void Delete(string path) => disk.Delete(path);

    public void Rename(string from, string to) => disk.Rename(from, to);

    public void CreateDirectory(string path) => disk.CreateDirectory(path);

    public void DeleteDirectory(string path) => disk.DeleteDirectory(path);

    public IReadOnlyList<string> List(string path) => disk.List(path);

    public void FlushDirectory(string path) => Timed(() => disk.FlushDirectory(path));

    private void Timed(Action flush)
    {
        Interlocked.Increment(ref _runningFlushes);
        try
        {
            Guarded(flush);
        }
        finally
        {
            Interlocked.Increment(ref _returnedFlushes);
            Interlocked.Decrement(ref _runningFlushes);
        }
    }

    /// <summary>Runs a flush of this disk, whose failure takes it offline.</summary>
    private void Guarded(Action flush)
    {
        ThrowIfFailed();
        try
        {
            flush();
        }
        catch (IOException failure) when (IsFatal(failure))
        {
            Interlocked.CompareExchange(ref _failure, failure, null);
        }

        ThrowIfFailed();
    }

    private void Write(IDiskFile file, long position, ReadOnlySpan<byte> source)
    {
        ThrowIfFailed();
        try
        {
            file.Write(position, source);
        }
        catch (IOException failure) when (IsFatal(failure))
        {
            Interlocked.CompareExchange(ref _failure, failure, null);
            ThrowIfFailed();
        }
    }

    private static bool IsFatal(IOException failure) =>
        failure is not (DiskFullException or FileNotFoundException or FileClosedException);

    private void ThrowIfFailed()
    {
        if (Failure is { } first)
        {
            throw new IOException(
                $"The data directory {name} is offline after a failed write or flush: {first.Message}", first);
        }
    }

    private sealed class FailStopFile(FailStopDisk disk, IDiskFile file, bool isTimed) : IDiskFile
    {
        private readonly Action _flush = file.Flush; // cached, because a log is flushed thousands of times a second

        public long Length => file.Length;

        public int Read(long position, Span<byte> destination) => file.Read(position, destination);

        public int ReadUncached(long position, Span<byte> destination) => file.ReadUncached(position, destination);

        public bool IsCached(long position, int length, long end) => file.IsCached(position, length, end);

        public void Prefetch(long position, int length) => file.Prefetch(position, length);

        public void Write(long position, ReadOnlySpan<byte> source) => disk.Write(file, position, source);

        public void Flush()
        {
            if (isTimed)
                disk.Timed(_flush);
            else
                disk.Guarded(_flush);
        }

        public void Truncate(long length) => file.Truncate(length);

        public void Reserve(long length) => file.Reserve(length);

        public void MoveTo(string path) => file.MoveTo(path);

        public int AcquireDescriptor() => file.AcquireDescriptor();

        public void ReleaseDescriptor() => file.ReleaseDescriptor();

        public void Dispose() => file.Dispose();
    }
}
