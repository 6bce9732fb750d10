using Millrace.Base;
using Millrace.Core.Log;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Cluster.Lifecycle;

/// <summary>
/// The broker processes that have run on these data directories. If the one that the controller knows is not among
/// them, the directories have returned from an earlier time. The file has lines of "incarnation ID", and of
/// "directory ID FINGERPRINT".
/// 1. A process adds itself before it registers, so a crash never makes a directory look restored.
/// 2. Directories that may lack records of their last process lose their history, so that a further restart does not
/// make them look current.
/// </summary>
internal static class DirectoryHistory
{
    private const string FileName = "broker-runs.list";

    /// <summary>Processes that end before they register push the registered one out of the file.</summary>
    private const int MaxIncarnations = 64;

    /// <summary>Adds this process, and returns the former ones whose records the directories still have.</summary>
    /// <param name="own">This process's incarnation id.</param>
    /// <param name="stored">The one in the stored metadata, which stands in for the file that 0.2.0 did not write.
    /// </param>
    /// <param name="areLogsWhole">False if the logs are already known to lack records.</param>
    public static List<Uuid> Continue(
        LogDirs directories, Uuid own, Uuid? stored, bool areLogsWhole, Action<Notice> log)
    {
        var disk = directories.Metadata.Disk;
        var lines = disk.Exists(FileName) ? DiskFiles.ReadLines(disk, FileName) : [$"incarnation {stored}"];
        var fingerprints = directories.Online.Select(dir => (Prefix: $"directory {dir.Id} ", dir.Volume.Fingerprint))
            .ToList();

        // A copy of a stopped node is whole. A copy of a running one lacks what the node wrote afterwards.
        var isCopyOfRunningNode = !directories.WereLogsClosed && fingerprints.Exists(dir => lines.Any(
            line => line.StartsWith(dir.Prefix, StringComparison.Ordinal) && line != dir.Prefix + dir.Fingerprint));
        if (isCopyOfRunningNode)
        {
            log("A data directory is a copy that was not made after a clean shutdown, so it may lack records. Its "
                + "replicas lead only after a comparison with all others.");
        }

        List<Uuid> former = areLogsWhole && !isCopyOfRunningNode ? [.. Incarnations(lines)] : [];
        var kept = former.Append(own).TakeLast(MaxIncarnations).Select(id => $"incarnation {id}\n");
        TryWrite(disk, string.Concat([.. kept, .. fingerprints.Select(dir => $"{dir.Prefix}{dir.Fingerprint}\n")]));
        return former;
    }

    private static IEnumerable<Uuid> Incarnations(string[] lines)
    {
        foreach (var line in lines)
        {
            if (line.Split(' ') is ["incarnation", var text] && Uuid.TryParse(text, out var id))
                yield return id;
        }
    }

    private static void TryWrite(IDisk disk, string content)
    {
        try
        {
            DiskFiles.WriteAtomically(disk, FileName, content);
        }
        catch (DiskFullException)
        {
            // A node must start on a full disk too. At its next start it counts as restored, which is the safe side.
        }
    }
}
