using Millrace.Core.Log;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Partitions;

/// <summary>
/// One data directory of a running node. It has its own flush queue, loops and checkpoint files, so a slow disk delays
/// no other. Owned by the node; thread-safe.
/// 1. A directory that has gone offline stays offline until the node restarts.
/// 2. The directory with the metadata is never offline by itself: its failure is that of the whole node.
/// </summary>
internal sealed class LogDir(ILogDirectory volume, IDisk disk, IFlushQueue flushQueue, ILoop maintenance, ILoop cleaner)
{
    /// <summary>From meta.properties; zero for an offline directory that has never been read.</summary>
    public Uuid Id { get; set; }

    public ILogDirectory Volume { get; } = volume;

    public string Path => Volume.Path;

    public IDisk Disk => disk;

    public IFlushQueue FlushQueue => flushQueue;

    /// <summary>The loop for checkpoints, retention and truncation, which block on the disk.</summary>
    public ILoop Maintenance => maintenance;

    public ILoop Cleaner => cleaner;

    public bool HasMetadata { get; init; }

    /// <summary>Whether the existing logs were closed by a clean shutdown.</summary>
    public bool WereLogsClosed { get; set; }

    /// <summary>Whether the node has closed all logs here cleanly, at its shutdown.</summary>
    public bool IsClosed { get; set; }

    /// <summary>Throws an <see cref="IOException"/> if the directory has vanished or become read-only.</summary>
    public Action? Probe { get; init; }

    /// <summary>The files are read at the first use, which is during the node's start.</summary>
    public LogCheckpoints Checkpoints => field ??= new LogCheckpoints(disk);

    public DiskSpace Space { get; } = new(volume.UnclaimedSpace);

    public ScrubCounts Scrubbed { get; } = new();

    public UnsettledPartitions Unsettled { get; init; } = new();

    /// <summary>For how long a flush has not returned; 0 while flushes are prompt.</summary>
    public long FlushWaitMs { get; set; }

    public bool IsOffline => !HasMetadata && disk.Failure is not null;

    /// <summary>A directory that cannot be used from the start. Nothing runs on its loops.</summary>
    public LogDir NewAbsent(Uuid id, string path, string reason) =>
        new(new Absent(path, reason), new Absent(path, reason), flushQueue, maintenance, cleaner) { Id = id };

    /// <summary>Runs the probe, and fails the directory if that throws.</summary>
    public void Check()
    {
        try
        {
            Probe?.Invoke();
        }
        catch (IOException failure)
        {
            (disk as FailStopDisk)?.Fail(failure);
        }
    }

    /// <summary>Runs work unless the directory is offline. An I/O error takes it offline.</summary>
    /// <exception cref="IOException">The disk is full, or the directory has the metadata.</exception>
    public void Guard(Action work)
    {
        try
        {
            if (!IsOffline)
                work();
        }
        catch (IOException failure)
            when (!HasMetadata && failure is not DiskFullException && disk is FailStopDisk stopping)
        {
            stopping.Fail(failure);
        }
    }

    private sealed class Absent(string name, string reason) : IDisk, ILogDirectory
    {
        public IOException Failure { get; } = new(reason);

        public string Path => name;

        public (long Total, long Usable) Space() => (-1, -1);

        public IDiskFile Open(string path) => throw new IOException(reason);

        public bool Exists(string path) => throw new IOException(reason);

        public void Delete(string path) => throw new IOException(reason);

        public void Rename(string from, string to) => throw new IOException(reason);

        public void CreateDirectory(string path) => throw new IOException(reason);

        public void DeleteDirectory(string path) => throw new IOException(reason);

        public IReadOnlyList<string> List(string path) => throw new IOException(reason);

        public void FlushDirectory(string path) => throw new IOException(reason);
    }
}
