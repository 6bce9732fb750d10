using Millrace.Base;
using Millrace.Broker.Partitions;
using Millrace.Core.Controller;
using Millrace.Core.Log;
using Millrace.Core.Model;

namespace Millrace.Broker.Cluster.Lifecycle;

/// <summary>
/// Checks, without opening them, that the logs end where a clean shutdown left them. The mark of that shutdown covers
/// the whole data directory, and stays when one partition's folder is removed or replaced by an older copy.
/// </summary>
internal static class ClosedLogs
{
    /// <summary>False after a crash too.</summary>
    public static bool AreUnchanged(LogDirs directories, Action<Notice> log)
    {
        if (!directories.WereLogsClosed)
            return false;
        var changed = directories.Online.SelectMany(dir => dir.Checkpoints.Partitions
            .Where(partition => partition.Topic != TopicName.ClusterMetadata && !IsAsClosed(partition, dir))).ToList();
        if (changed is [var first, ..])
        {
            log($"{changed.Count.As("partitions")} partitions, such as {first.As("partition")}, do not end where the "
                + "last shutdown left them. This node's replicas lead only after a comparison with the others.");
        }

        return changed.Count == 0;

        // An operator may have moved the folder to another data directory.
        bool IsAsClosed(TopicPartition partition, LogDir former) =>
            former.Checkpoints.RecoveryPointOf(partition) is var end
            && (end <= Offset.Zero || directories.Online.Any(dir => EndsAt(dir, partition, end)));
    }

    /// <summary>A closed log has a producer snapshot at its end, or an empty last segment.</summary>
    private static bool EndsAt(LogDir dir, TopicPartition partition, Offset end)
    {
        var isFound = false;
        dir.Guard(() => isFound = dir.Disk.Exists(Recovery.SnapshotPath($"{partition}", end))
            || dir.Disk.Exists($"{partition}/{end.Value:D20}.log"));
        return isFound;
    }
}
