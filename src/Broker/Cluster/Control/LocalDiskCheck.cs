using Millrace.Base;
using Millrace.Broker.Partitions;
using Millrace.Core.Log;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Cluster.Control;

/// <summary>
/// What a single node checks before it stores a change, so that it accepts none that its disks cannot carry out.
/// </summary>
internal sealed class LocalDiskCheck(LogDirs directories, Action<Notice> log)
{
    private const string Probe = "room.tmp";
    private const long ProbeBytes = 64 << 10;

    /// <summary>The disk space for the files and folder of a new partition, in whole blocks.</summary>
    private const long PartitionBytes = 16 << 10;

    /// <summary>Whether there is space for these records, and for the partitions that they create.</summary>
    public bool HasSpace(IReadOnlyList<IMessage> records)
    {
        try
        {
            foreach (var dir in directories.Online)
            {
                var partitions = records.OfType<PartitionRecord>()
                    .Count(it => directories.Several is null || it.Directories.Contains(dir.Id));
                if (partitions > 0 || dir.HasMetadata)
                    dir.Guard(() => Reserve(dir, ProbeBytes + (partitions * PartitionBytes)));
            }

            return true;
        }
        catch (DiskFullException)
        {
            return false;
        }
    }

    /// <summary>Removes deleted topics from the checkpoints, so that a new topic never inherits their offsets.
    /// </summary>
    public bool TryForgetFormerTopics()
    {
        try
        {
            foreach (var dir in directories.Online)
                dir.Guard(dir.Checkpoints.ForgetAll);
            return true;
        }
        catch (IOException failure)
        {
            log($"The checkpoint files can't be written, so topics can't be created: "
                + $"{failure.Message.As("failure_message")}");
            return false;
        }
    }

    private static void Reserve(LogDir dir, long bytes)
    {
        try
        {
            using var file = dir.Disk.Open(Probe);
            file.Reserve(bytes);
        }
        finally
        {
            dir.Disk.Delete(Probe);
        }
    }
}
