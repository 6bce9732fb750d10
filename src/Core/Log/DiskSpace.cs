namespace Millrace.Core.Log;

/// <summary>
/// Keeps the last of a volume's free space from the logs, so that etcd and the metadata can still store the deletion
/// that frees more. Owned by a data directory; thread-safe.
/// 1. Producers stop at <see cref="ReservedBytes"/>. Followers, coordinators and the cleaner stop at half of it, so
/// that the records that a leader has taken are still committed, without which retention cannot delete them.
/// 2. A write is refused only on a fresh measurement.
/// </summary>
/// <param name="measure">Returns the volume's size and free space; -1 if they are unknown.</param>
internal sealed class DiskSpace(Func<(long Total, long Free)> measure)
{
    /// <summary>Other directories may share the volume, so it is measured after each such part.</summary>
    private const int MeasuresPerReserve = 16;

    /// <summary>The default reserve takes at most one part in this many of a small volume.</summary>
    private const int SmallVolumeShare = 10;

    private long _wantedBytes;
    private bool _shrinksOnSmallVolumes;
    private long _free = long.MaxValue;
    private long _takenSinceMeasured;
    private long _neededBytes; // the free space that the last refused producer lacked; 0 once it is there

    public long ReservedBytes { get; private set; }

    /// <summary>Whether the last measurement left producers too little space.</summary>
    public bool IsShort => Volatile.Read(ref _free) < Math.Max(ReservedBytes, Volatile.Read(ref _neededBytes));

    /// <summary>Whether space should be freed without delay. A follower is close to short when its leader is.</summary>
    public bool IsLow => IsShort || Volatile.Read(ref _free) / 2 < ReservedBytes;

    /// <summary>Whether the free space is well below what the logs may take, so that other files have taken it.
    /// </summary>
    public bool IsReserveTaken => Volatile.Read(ref _free) < ReservedBytes / 4;

    /// <summary>Sets the reserve. Call it before the logs are written.</summary>
    public void Reserve(long bytes, bool shrinksOnSmallVolumes)
    {
        _wantedBytes = bytes;
        _shrinksOnSmallVolumes = shrinksOnSmallVolumes;
        ReservedBytes = bytes;
        Volatile.Write(ref _takenSinceMeasured, bytes); // The first write measures.
    }

    public void Measure()
    {
        if (_wantedBytes == 0)
            return;
        (long total, long free) = measure();
        if (free >= Volatile.Read(ref _neededBytes))
            Volatile.Write(ref _neededBytes, 0);
        if (_shrinksOnSmallVolumes && total > 0)
            ReservedBytes = Math.Min(_wantedBytes, total / SmallVolumeShare);
        Volatile.Write(ref _free, total > 0 ? free : long.MaxValue);
        Volatile.Write(ref _takenSinceMeasured, 0);
    }

    /// <summary>Accounts for a write that is about to be made.</summary>
    /// <exception cref="DiskFullException">The write would take space that is reserved.</exception>
    public void Take(long bytes, bool isProduced)
    {
        if (TryTake(bytes, isProduced))
            return;
        if (isProduced)
            Volatile.Write(ref _neededBytes, ReservedBytes + bytes);
        throw new DiskFullException("the disk is full, but for the space that log.dirs.reserved.bytes keeps free");
    }

    public bool TryTake(long bytes, bool isProduced)
    {
        if (_wantedBytes == 0)
            return true;
        long taken = Interlocked.Add(ref _takenSinceMeasured, bytes);
        if (taken < ReservedBytes / MeasuresPerReserve && Fits(taken, isProduced))
            return true;
        Measure();
        if (!Fits(bytes, isProduced))
            return false;
        Interlocked.Add(ref _takenSinceMeasured, bytes);
        return true;
    }

    private bool Fits(long bytes, bool isProduced) =>
        Volatile.Read(ref _free) - bytes >= (isProduced ? ReservedBytes : ReservedBytes / 2);
}
