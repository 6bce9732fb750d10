using Millrace.Core.Log;

namespace Millrace.Broker.Io.Disk;

/// <summary>
/// A file of a <see cref="FileDisk"/>. Its descriptor may be closed while unused, and is reopened on demand.
/// Owned by the code that opened it, and thread-safe. The descriptor's state is one word, changed by compare-and-swap,
/// so no lock is held during I/O and no operation allocates.
/// 1. The thread that swaps the descriptor out of the word closes it, and only when no operation is using it.
/// 2. A file with unflushed writes keeps its descriptor: the kernel reports a writeback error once, and reliably only
/// to a descriptor that was open at the time.
/// 3. The file is reopened at its current path and never recreated, so a deleted file stays deleted.
/// <code>
/// closed --Take--> open, uses + 1 --Release--> open, uses - 1 --TryGiveUp, unused and flushed--> closed
/// Dispose marks it as disposed; the last Release closes it
/// </code>
/// </summary>
internal sealed class FileDiskFile : IDiskFile
{
    private const long OneUse = 1;
    private const long Uses = 0xFF_FFFF;
    private const long Unflushed = 1L << 24;
    private const long Disposed = 1L << 25;
    private const long MaxReadAhead = 16 << 20; // twice the usual size: the kernel reads the next window early
    private const long KeptBehind = 2 * CachedPages.Block; // a fetch reads its end position before it sends the rest
    private const int DescriptorShift = 32; // the upper bits hold the descriptor + 1; 0 means closed

    private readonly string _root;
    private readonly IFileCalls _calls;
    private readonly FileHandles _handles;
    private readonly CachedPages _written;
    private readonly CachedPages _read;
    private volatile string _path;
    private long _state;
    private long _lastUse;
    private long _end = -1; // the end of this object's writes; -1 before the first
    private long _counted; // blocks below this are tracked as written pages, or predate this object
    private long _sharedEnd; // _end when the running flush of the file system began
    private long _readBlock = -1; // the last block read
    private long _cachedBlock = -1; // the last block found in the page cache
    private long _cachedAt;
    private volatile IOException? _failure;
    private volatile bool _isNoted;

    private FileDiskFile(string root, string path, FileHandles handles, CachedPages written, CachedPages read)
    {
        _root = root;
        _path = path;
        _calls = handles.Calls;
        _handles = handles;
        _written = written;
        _read = read;
    }

    public long Length
    {
        get
        {
            var descriptor = Take();
            try
            {
                return _calls.Length(descriptor, _path);
            }
            finally
            {
                Release(0);
            }
        }
    }

    /// <summary>The file's index in <see cref="FileHandles"/>, which owns this value.</summary>
    public int Slot { get; set; }

    /// <summary>Whether <see cref="FileHandles"/>, which owns this value, has the file among those written.</summary>
    public bool IsNoted
    {
        get => _isNoted;
        set => _isNoted = value;
    }

    /// <summary>The logical time of the last use, by <see cref="FileHandles.Now"/>.</summary>
    public long LastUse => Volatile.Read(ref _lastUse);

    public bool HasUnflushed => (Volatile.Read(ref _state) & Unflushed) != 0;

    /// <summary>Whether a flush has failed. The failure persists until the file is disposed.</summary>
    public bool HasFailed => _failure is not null;

    public static FileDiskFile Open(
        string root, string path, FileHandles handles, CachedPages written, CachedPages read)
    {
        var file = new FileDiskFile(root, path, handles, written, read);
        file.TryOpen(create: true, out _);
        file.Release(0);
        return file;
    }

    public int Read(long position, Span<byte> destination)
    {
        var descriptor = Take();
        try
        {
            CountRead(descriptor, position + destination.Length - 1);
            return _calls.Read(descriptor, position, destination, _path);
        }
        finally
        {
            Release(0);
        }
    }

    public int ReadUncached(long position, Span<byte> destination)
    {
        var descriptor = Take();
        try
        {
            return _calls.ReadDirect(descriptor, position, destination, _path) ?? Read(position, destination);
        }
        finally
        {
            Release(0);
        }
    }

    /// <summary>
    /// Whether a range is in the page cache. The kernel counts pages that it is still reading ahead as cached although
    /// access to them blocks, so this also checks beyond them. Consecutive small fetches in one block check once per
    /// clock tick.
    /// </summary>
    public bool IsCached(long position, int length, long end)
    {
        if (Volatile.Read(ref _end) >= 0 && position >= Volatile.Read(ref _counted))
            return true;
        var (block, now) = (position / CachedPages.Block, Environment.TickCount64);
        if ((block, now) == (_cachedBlock, _cachedAt) && length <= CachedPages.Block)
            return true;
        var descriptor = Take();
        var isCached = _calls.IsCached(descriptor, position)
            && _calls.IsCached(descriptor, Math.Min(position + length + MaxReadAhead, end - 1));
        Release(0);
        if (isCached)
            (_cachedBlock, _cachedAt) = (block, now);
        return isCached;
    }

    public void Prefetch(long position, int length)
    {
        var descriptor = Take();
        try
        {
            _calls.Prefetch(descriptor, position, length);
        }
        finally
        {
            Release(0);
        }

        if (length <= CachedPages.Block || position < CachedPages.Block)
            return;

        // Read sees only the ends of a large range, so the rest is counted here.
        var behind = position - (position % CachedPages.Block);
        _read.Add(this, Math.Max(behind - length - CachedPages.Block, 0), behind);
        _read.Trim();
    }

    public void Write(long position, ReadOnlySpan<byte> source)
    {
        var descriptor = Take();
        try
        {
            _calls.Write(descriptor, position, source, _path);
            CountWrite(position, position + source.Length);
        }
        finally
        {
            Release(Unflushed);
        }
    }

    public void Truncate(long length)
    {
        var descriptor = Take();
        try
        {
            _calls.Truncate(descriptor, length, _path);
            CountTruncation(length);
        }
        finally
        {
            Release(Unflushed);
        }
    }

    public void Reserve(long length)
    {
        var descriptor = Take();
        try
        {
            _calls.Reserve(descriptor, length, _path);
        }
        finally
        {
            Release(0);
        }
    }

    public void Flush()
    {
        if (_failure is { } earlier)
            throw new IOException(earlier.Message, earlier);
        var descriptor = Take();
        var left = Unflushed;
        var end = Volatile.Read(ref _end);
        try
        {
            // A write that finishes after this marks the file again, because this flush may not cover it.
            Interlocked.And(ref _state, ~Unflushed);
            _calls.Flush(descriptor, _path);
            left = 0;
            CountFlush(end);
        }
        catch (IOException failure)
        {
            _failure ??= failure; // Never retried: a second flush might succeed without writing anything.
            throw;
        }
        finally
        {
            Release(left);
        }
    }

    /// <summary>
    /// Call before a flush of the whole file system, on one thread at a time. If it returns true, the descriptor stays
    /// open until <see cref="EndSharedFlush"/>.
    /// </summary>
    public bool TryBeginSharedFlush()
    {
        var state = Volatile.Read(ref _state);
        _sharedEnd = Volatile.Read(ref _end);
        return (state & (Unflushed | Disposed)) == Unflushed && DescriptorIn(state) >= 0 && !HasFailed
            && Interlocked.CompareExchange(ref _state, (state + OneUse) & ~Unflushed, state) == state;
    }

    public void EndSharedFlush(bool hasSucceeded)
    {
        if (hasSucceeded)
            CountFlush(Math.Min(_sharedEnd, Volatile.Read(ref _end)));
        Release(hasSucceeded ? 0 : Unflushed);
    }

    public void MoveTo(string path)
    {
        Take(); // Keeps the descriptor open, so that no thread reopens the file during the rename.
        try
        {
            _calls.Rename(Full(_path), Full(path));
            _path = path;
        }
        finally
        {
            Release(0);
        }
    }

    public int AcquireDescriptor() => _calls.LendsDescriptors ? Take() : -1;

    public void ReleaseDescriptor() => Release(0);

    public void Dispose()
    {
        if (HasFlag(Interlocked.Or(ref _state, Disposed), Disposed))
            return;
        CloseIfLast(Volatile.Read(ref _state));
    }

    /// <summary>Hands the descriptor to the caller to close. Returns false if it is in use or unflushed.</summary>
    public bool TryGiveUp(out int descriptor)
    {
        var state = Volatile.Read(ref _state);
        descriptor = DescriptorIn(state);
        return descriptor >= 0 && (state & (Uses | Unflushed | Disposed)) == 0
            && Interlocked.CompareExchange(ref _state, 0, state) == state;
    }

    /// <summary>Clears <see cref="IsNoted"/>, unless the file has unflushed writes.</summary>
    public bool TryForgetWrites()
    {
        if (HasUnflushed)
            return false;
        IsNoted = false;
        Interlocked.MemoryBarrier(); // A concurrent write either sees that, or is seen here.
        if (!HasUnflushed)
            return true;
        IsNoted = true;
        return false;
    }

    /// <summary>Flushes so that the descriptor can be closed. A failure is reported by the next flush.</summary>
    public void FlushForOthers()
    {
        try
        {
            Flush();
        }
        catch (IOException)
        {
            // The failure is stored, unless the file is closed.
        }
    }

    /// <summary>Evicts a flushed range from the page cache. Does nothing if the file is closed or deleted.</summary>
    public void Evict(long from, long to)
    {
        _cachedBlock = -1;
        if (HasFailed || HasFlag(Volatile.Read(ref _state), Disposed))
            return;
        try
        {
            var descriptor = Take();
            try
            {
                _calls.Evict(descriptor, from, to - from);
            }
            finally
            {
                Release(0);
            }
        }
        catch (IOException)
        {
            // A file that cannot be opened needs no eviction.
        }
    }

    /// <summary>
    /// Tracks, for later eviction, the block that a reader from disk has passed. Checks beyond the kernel's read-ahead
    /// to distinguish disk reads from recently written data.
    /// </summary>
    private void CountRead(int descriptor, long last)
    {
        var block = last / CachedPages.Block;
        if (block * CachedPages.Block < KeptBehind || block == Volatile.Read(ref _readBlock))
            return;
        Volatile.Write(ref _readBlock, block);
        var from = block * CachedPages.Block;
        var to = from + CachedPages.Block;
        if ((Volatile.Read(ref _end) >= 0 && to + MaxReadAhead > Volatile.Read(ref _counted))
            || _calls.IsCached(descriptor, from + MaxReadAhead))
            return;
        _read.Add(this, from - KeptBehind, to - KeptBehind);
        _read.Trim();
    }

    private void CountWrite(long from, long to)
    {
        var end = Volatile.Read(ref _end);
        if (end < 0 && Interlocked.CompareExchange(ref _end, from, -1) is var before)
        {
            end = before < 0 ? from : before;
            if (before < 0)
                Volatile.Write(ref _counted, from - (from % CachedPages.Block));
        }

        while (end < to && Interlocked.CompareExchange(ref _end, to, end) is var now && now != end)
            end = now;
    }

    private void CountTruncation(long length)
    {
        if (Volatile.Read(ref _end) > length)
            Volatile.Write(ref _end, length);
        if (Volatile.Read(ref _counted) > length)
            Volatile.Write(ref _counted, length - (length % CachedPages.Block));
    }

    private void CountFlush(long end)
    {
        var whole = end - (end % CachedPages.Block);
        var counted = Volatile.Read(ref _counted);
        if (whole > counted && Interlocked.CompareExchange(ref _counted, whole, counted) == counted)
            _written.Add(this, counted, whole);
    }

    /// <summary>Returns the descriptor, which stays open until <see cref="Release"/>.</summary>
    private int Take()
    {
        while (true)
        {
            var state = Volatile.Read(ref _state);
            if (HasFlag(state, Disposed))
                throw new FileClosedException($"{_path} is closed.");
            var descriptor = DescriptorIn(state);
            if (descriptor < 0)
            {
                if (!TryOpen(create: false, out descriptor))
                    continue;
            }
            else if (Interlocked.CompareExchange(ref _state, state + OneUse, state) != state)
            {
                continue;
            }

            Volatile.Write(ref _lastUse, _handles.Now);
            return descriptor;
        }
    }

    /// <summary>Opens the file and counts one use. Returns false if another thread opened or moved it.</summary>
    private bool TryOpen(bool create, out int descriptor)
    {
        var path = _path;
        try
        {
            descriptor = _handles.Open(Full(path), create);
        }
        catch (FileNotFoundException) when (!create && IsOutdated(path))
        {
            descriptor = -1;
            return false;
        }

        // The path is compared after the open: if it is unchanged, the right file was opened.
        var opened = ((long)(descriptor + 1) << DescriptorShift) + OneUse;
        if (ReferenceEquals(path, _path) && Interlocked.CompareExchange(ref _state, opened, 0) == 0)
        {
            _handles.Add(this);
            return true;
        }

        _calls.Close(descriptor);
        return false;
    }

    private bool IsOutdated(string path) => !ReferenceEquals(path, _path) || Volatile.Read(ref _state) != 0;

    private void Release(long flags)
    {
        while (true)
        {
            var state = Volatile.Read(ref _state);
            var next = (state - OneUse) | flags;
            if (Interlocked.CompareExchange(ref _state, next, state) != state)
                continue;
            if (flags == Unflushed && !IsNoted)
                _handles.NoteWritten(this);
            CloseIfLast(next);
            return;
        }
    }

    /// <summary>Closes the descriptor if the file is disposed and no longer in use.</summary>
    private void CloseIfLast(long state)
    {
        if (!HasFlag(state, Disposed) || (state & Uses) != 0 || DescriptorIn(state) < 0)
            return;
        if (Interlocked.CompareExchange(ref _state, Disposed, state) != state)
            return;
        _handles.Remove(this);
        _calls.Close(DescriptorIn(state));
    }

    private string Full(string path) => _root + "/" + path;

    private static bool HasFlag(long state, long flag) => (state & flag) != 0;

    private static int DescriptorIn(long state) => (int)(state >> DescriptorShift) - 1;
}
