using Millrace.Base;
using Millrace.Broker.Cluster.Control;
using Millrace.Broker.Partitions;
using Millrace.Core.Configs;

namespace Millrace.Broker.Cluster.Lifecycle;

/// <summary>
/// Probes the data directories of a node that has several, and logs each failure once. On a single node it also
/// records the failure in the metadata, which a cluster member does through its heartbeats.
/// 1. A probe runs on its directory's loop, so a disk that hangs delays no other.
/// </summary>
/// <param name="single">The controller of a single node; null in a cluster.</param>
internal sealed class DirectoryWatch(
    ILoop background, LogDirs directories, LocalReplicas replicas, ActiveController? single, Action<Notice> log)
{
    private const long ProbeMs = 1000;
    private const long TickMs = 250;

    private readonly HashSet<LogDir> _logged = [];

    public void Start()
    {
        foreach (var dir in directories.Opened)
            Probe(dir);
        background.Post(Tick);
    }

    private static void Probe(LogDir dir) => dir.Maintenance.Schedule(dir.Maintenance.Steady + ProbeMs, () =>
    {
        dir.Check();
        if (dir.Disk.Failure is null)
            Probe(dir);
    });

    private void Tick()
    {
        background.Schedule(background.Steady + TickMs, Tick);
        foreach (var dir in directories.All.Where(it => it.Disk.Failure is not null && _logged.Add(it)))
        {
            var cause = dir.Disk.Failure!.Message.TrimEnd('.');
            var count = replicas.All.Count(replica => replica.Directory == dir);
            log.Error($"The data directory {dir.Path.As("directory")} is offline, with {count.As("replicas")} "
                + $"replicas: {cause.As("failure_message")}. {Remedy(dir)}");
        }

        if (single is not null && directories.OfflineIds is { Count: > 0 } offline)
            single.Run((core, records) => core.TakeOffline(offline, records), _ => { });
    }

    private static string Remedy(LogDir dir) => dir.HasMetadata
        ? "It has the metadata, so the node cannot continue. Repair the disk, then restart the broker."
        : "Repair or mount the disk, then restart the broker."
            + (dir.Id.IsZero ? "" : $" If its data is gone for good, set {LogDirConfigs.Removed}={dir.Id}.");
}
