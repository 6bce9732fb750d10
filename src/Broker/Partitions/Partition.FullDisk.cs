using Millrace.Core.Model;
using Millrace.Core.Replication;

namespace Millrace.Broker.Partitions;

/// <content>What a replica does about a full disk.</content>
internal sealed partial class Partition
{
    /// <summary>When all disks are full, the replicas would otherwise pass the partition around without end.</summary>
    private const long FullDiskResignationMs = 30_000;

    private Instant _resignsForSpaceAt;

    /// <summary>Frees the active segment of a log whose records are all deleted.</summary>
    public void DropIfAllDeleted(Instant now)
    {
        if (Log.LogStartOffset < Log.LogEndOffset || Log.SizeInBytes == 0)
            return;
        lock (_lock)
            Log.DropIfAllDeleted(now);
        Unsettled?.Add(this);
    }

    /// <summary>Lets another replica lead after an append has failed. Call under the lock.</summary>
    private void ResignAfterFailedAppend(LeaderReplica leader)
    {
        if (Log.IsOffline)
        {
            Resign(leader, Resignation.StorageFailed);
        }
        else if (Leaders is not null && Image.Isr.Length > 1 && Leaders.Steady >= _resignsForSpaceAt)
        {
            _resignsForSpaceAt = Leaders.Steady + FullDiskResignationMs;
            Resign(leader, Resignation.DiskFull);
        }
    }
}
