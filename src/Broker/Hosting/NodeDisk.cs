using Millrace.Base;
using Millrace.Broker.Io;
using Millrace.Broker.Io.Disk;
using Millrace.Broker.Io.Linux;
using Millrace.Broker.Partitions;
using Millrace.Core.Configs;
using Millrace.Core.Log;

namespace Millrace.Broker.Hosting;

/// <summary>The files and threads of one data directory in this process. Owned by the node.</summary>
internal sealed class NodeDisk : IDisposable
{
    private const int FlusherThreads = 4;

    private readonly SharedFlush? _shared;

    /// <param name="among">The number of directories that share the descriptors and the page cache.</param>
    public NodeDisk(DataDirectory directory, int among, BrokerSettings settings, Action<Notice> log)
    {
        var cache = settings[BrokerConfigs.LogPageCacheBytes] is var given and not 0 ? given
            : CachedPages.DefaultBudget;
        Directory = directory;
        var isPortable = settings.IsPortable;
        Files = new FileDisk(
            directory.Path, Math.Max(OpenFiles.ForLogs / among, 2), cache < 0 ? cache : cache / among,
            new HandleReserve(Math.Max(OpenFiles.ReservedForLogs / among, 2), OpenFiles.FirstScarce),
            IFileCalls.Of(isPortable));
        Disk = new FailStopDisk(Files, directory.Path);
        _shared = isPortable ? null : new SharedFlush(directory.Path, Files, Disk, log);
        Flusher = new LogFlusher(FlusherThreads, log) { AfterFlush = Files.TrimCache, Shared = _shared };
        Maintenance = new Loop("maintenance", log, isPortable);
        Cleaner = new Loop("log-cleaner", log, isPortable);
        Cleaner.Post(TimeSlice.RequestLong); // It computes for long, and requests must not wait behind it.
    }

    public DataDirectory Directory { get; }

    public FileDisk Files { get; }

    public FailStopDisk Disk { get; }

    public LogFlusher Flusher { get; }

    /// <summary>Null on the portable back end.</summary>
    public ISharedFlush? Shared => _shared;

    public Loop Maintenance { get; }

    public Loop Cleaner { get; }

    /// <summary>Describes a directory other than that of the metadata to the broker.</summary>
    public LogDir NewLogDir() => new(new LogDirectory(Directory.Path), Disk, Flusher, Maintenance, Cleaner)
    {
        Id = Directory.DirectoryId,
        WereLogsClosed = Directory.WasCleanlyShutDown,
        Probe = Directory.Probe,
    };

    public void StopLoops()
    {
        Maintenance.Dispose();
        Cleaner.Dispose();
    }

    /// <summary>Flushes the queued partitions. Call after <see cref="StopLoops"/>.</summary>
    public void StopFlusher() => Flusher.Dispose();

    /// <summary>Call after the logs are closed.</summary>
    public void Dispose() => _shared?.Dispose();
}
