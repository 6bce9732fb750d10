using Millrace.Broker.Io.Linux;

namespace Millrace.Broker.Io.Disk;

/// <summary>The descriptors that a disk keeps once it gets one whose number shows that they are scarce.</summary>
internal sealed record HandleReserve(int Handles, int FirstScarce);

/// <summary>
/// The files of a <see cref="FileDisk"/> that hold a descriptor. Beyond the limit, the least recently used are closed.
/// Owned by the disk and thread-safe; the lock is never held during I/O, and reads never take it.
/// 1. A file is listed here from the end of its open until its descriptor is closed.
/// 2. Files with unflushed writes may exceed the limit, up to twice the limit or until the process runs out of
/// descriptors. An open then first flushes the oldest of them, which applies backpressure to a producer that writes to
/// more files than may be open.
/// 3. When the process runs short of descriptors, the limit falls to the reserve until the next sweep for idle files.
/// </summary>
internal sealed class FileHandles
{
    private readonly int _usualMax;
    private readonly HandleReserve? _reserve;
    private readonly Lock _lock = new();
    private readonly List<FileDiskFile> _open = [];
    private readonly HashSet<FileDiskFile> _written = []; // the open files that may have unflushed writes
    private long _now;
    private long _lastSweep;
    private int _sweepThreshold;
    private volatile int _max;

    public FileHandles(IFileCalls calls, int max, HandleReserve? reserve)
    {
        Calls = calls;
        _usualMax = _max = _sweepThreshold = max;
        _reserve = reserve;
    }

    public IFileCalls Calls { get; }

    /// <summary>A logical clock that orders uses. It advances with each open.</summary>
    public long Now => Volatile.Read(ref _now);

    public int Count
    {
        get
        {
            lock (_lock)
                return _open.Count;
        }
    }

    /// <summary>The files closed per sweep, because finding the oldest scans them all.</summary>
    private int Share => Math.Max(_max / 8, 1);

    /// <summary>Opens a file, first closing others if necessary.</summary>
    public int Open(string path, bool create)
    {
        if (Count >= Volatile.Read(ref _sweepThreshold))
            Evict();
        try
        {
            var descriptor = Calls.Open(path, create);
            if (descriptor >= _reserve?.FirstScarce && _max > _reserve.Handles)
                Volatile.Write(ref _sweepThreshold, _max = _reserve.Handles);
            return descriptor;
        }
        catch (TooManyOpenFilesException)
        {
            FlushAndClose(Share);
            return Calls.Open(path, create);
        }
    }

    public void Add(FileDiskFile file)
    {
        lock (_lock)
        {
            file.Slot = _open.Count;
            _open.Add(file);
            if (file.HasUnflushed)
                NoteWritten(file);
            Volatile.Write(ref _now, _now + 1);
        }
    }

    public void Remove(FileDiskFile file)
    {
        lock (_lock)
            RemoveLocked(file);
    }

    /// <summary>Call when a file has an unflushed write and is not <see cref="FileDiskFile.IsNoted"/>.</summary>
    public void NoteWritten(FileDiskFile file)
    {
        lock (_lock)
        {
            if (file.Slot >= _open.Count || _open[file.Slot] != file)
                return;
            _written.Add(file);
            file.IsNoted = true;
        }
    }

    /// <summary>Looks only at the files that were written lately, however many are open.</summary>
    public void ListUnflushed(List<FileDiskFile> files)
    {
        lock (_lock)
        {
            _written.RemoveWhere(static file => file.TryForgetWrites());
            files.AddRange(_written);
        }
    }

    /// <summary>Closes the descriptors that were not used since the last call.</summary>
    public void CloseIdle()
    {
        List<FileDiskFile> idle;
        lock (_lock)
        {
            idle = [.. _open.Where(file => file.LastUse < _lastSweep)];
            Volatile.Write(ref _now, _now + 1);
            _lastSweep = _now;
            Volatile.Write(ref _sweepThreshold, _max = _usualMax);
        }

        Close(idle);
    }

    private void Evict()
    {
        var max = _max;
        Close(Oldest(unflushed: false, Count - max + Share));
        if (Count is var count && count >= 2 * max)
            FlushAndClose(count - (2 * max) + Share);

        // If all are still needed, sweep again only after several more opens.
        Volatile.Write(ref _sweepThreshold, Math.Clamp(Count + Share, max, 2 * max));
    }

    private void FlushAndClose(int wanted)
    {
        foreach (var file in Oldest(unflushed: true, wanted))
            file.FlushForOthers();
        Close(Oldest(unflushed: false, wanted));
    }

    private FileDiskFile[] Oldest(bool unflushed, int count)
    {
        FileDiskFile[] candidates;
        lock (_lock)
            candidates = [.. _open.Where(file => file.HasUnflushed == unflushed && !file.HasFailed)];
        var times = Array.ConvertAll(candidates, file => file.LastUse);
        Array.Sort(times, candidates);
        return candidates[..Math.Clamp(count, 0, candidates.Length)];
    }

    private void Close(IReadOnlyCollection<FileDiskFile> files)
    {
        var descriptors = new List<int>(files.Count);
        lock (_lock)
        {
            foreach (var file in files)
            {
                if (!file.TryGiveUp(out var descriptor))
                    continue;
                RemoveLocked(file);
                descriptors.Add(descriptor);
            }
        }

        foreach (var descriptor in descriptors)
            Calls.Close(descriptor);
    }

    private void RemoveLocked(FileDiskFile file)
    {
        file.IsNoted = false;
        _written.Remove(file);
        var last = _open[^1];
        _open[file.Slot] = last;
        last.Slot = file.Slot;
        _open.RemoveAt(_open.Count - 1);
    }
}
