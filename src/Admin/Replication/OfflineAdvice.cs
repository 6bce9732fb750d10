namespace Millrace.Admin.Replication;

/// <summary>Says what offline partitions wait for, and what an operator can do.</summary>
public static class OfflineAdvice
{
    /// <summary>Returns sentences; null unless the controller has said whom one of the partitions waits for.</summary>
    public static string? For(IEnumerable<PartitionStatus> offline)
    {
        var waits = offline.Select(partition => partition.WaitsFor).OfType<IReadOnlyList<int>>().ToList();
        var brokers = waits.SelectMany(ids => ids).Distinct().Order().ToList();
        if (waits.Count == 0)
            return null;
        if (brokers.Count == 0)
        {
            return "Every replica that was in sync has lost its log. Unless such a disk can return, "
                + "'millrace cluster recover' shows what the other replicas have, and can elect the best.";
        }

        return $"The controller waits for the replicas on broker {string.Join(", ", brokers)}, which could have more "
            + "records than the others. Start those brokers with their disks. If they cannot return, "
            + "'millrace cluster recover' shows what the other replicas have, and can elect the best.";
    }
}
