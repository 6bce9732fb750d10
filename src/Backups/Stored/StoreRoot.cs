using Millrace.Core.Controller;

namespace Millrace.Backups.Stored;

/// <summary>
/// Who may write under a prefix, and which objects are its backup. Each change is a compare-and-swap, so a former owner
/// can change neither. The property names here are the stored format.
/// </summary>
internal sealed record StoreRoot(string ClusterId)
{
    /// <summary>Counts the changes, and so shows that the owner is alive.</summary>
    public long Version { get; init; }

    public DateTimeOffset WrittenAt { get; init; }

    /// <summary>How often a running owner writes a version; 0 if none runs.</summary>
    public long HeartbeatMs { get; init; }

    /// <summary>The brokers that may write. Any node of the cluster may claim a prefix that has none.</summary>
    public IReadOnlyList<StoreWriter> Writers { get; init; } = [];

    /// <summary>The newest <see cref="ClusterDefinitions"/>.</summary>
    public BackupObject? Definitions { get; init; }

    /// <summary>The newest complete <see cref="RestorePoint"/>, or the one that a restore has chosen.</summary>
    public BackupObject? Point { get; init; }

    /// <summary>A later point that leaves out partitions. A restore uses it only on request.</summary>
    public BackupObject? PartialPoint { get; init; }

    /// <summary>The clusters that restores have replaced since the point, oldest first.</summary>
    public IReadOnlyList<string> ReplacedClusterIds { get; init; } = [];

    /// <summary>The broker epochs of the processes that are shutting down, and still have to store a point.</summary>
    public IReadOnlyList<long> StoppingEpochs { get; init; } = [];

    /// <summary>Present from the start of a restore until the restored cluster runs.</summary>
    public RestorePlan? Restore { get; init; }

    /// <summary>Whether the prefix has only the records that a restore has left out, and belongs to no cluster.
    /// </summary>
    public bool IsSetAside { get; init; }
}

/// <summary>A broker's process, by its registration.</summary>
/// <param name="Directory">What tells its data directory from a copy; empty until the broker has stored it.</param>
internal sealed record StoreWriter(int Node, long Epoch, string Incarnation, string Directory);

/// <param name="Number">Counts the objects of its kind.</param>
/// <param name="Time">When the cluster was last known to be in this state.</param>
/// <param name="MasterKeyId">The key that encrypts the object; null if none does.</param>
internal sealed record BackupObject(string Key, long Number, DateTimeOffset Time, string? MasterKeyId)
{
    /// <summary>The partitions that a partial point leaves out, for messages; otherwise null.</summary>
    public string? LeftOut { get; init; }

    /// <summary>The <see cref="BackupStore.Place"/> of its writer; null in the backups of 0.5.0 and before.</summary>
    public string? Place { get; init; }

    /// <summary>
    /// For a point: whether its cluster has run release 0.5.0, in which every sink repairs its target after a restore.
    /// Null in the backups of 0.5.0 and before.
    /// </summary>
    public bool? RepairsOlderSinks { get; init; }
}

/// <summary>What all nodes and all attempts of one restore must agree on.</summary>
/// <param name="Voters">Empty for a single node.</param>
internal sealed record RestorePlan(string FormerClusterId, long TimeMs, Rebuild Counters, int[] Brokers, int[] Voters)
{
    /// <summary>The clusters that earlier restores from the same point have replaced.</summary>
    public IReadOnlyList<string> EarlierClusterIds { get; init; } = [];

    /// <summary>Whether the user has accepted that records before the point are missing.</summary>
    public bool AllowsMissing { get; init; }

    /// <summary>Whether the stored connectors are restored as stopped.</summary>
    public bool StopsConnectors { get; init; }

    /// <summary>Whether the former cluster may still run, so that nothing may reach its databases.</summary>
    public bool IsRehearsal { get; init; }

    /// <summary>Whether the prefix is a copy, and the user has not said that the restore is real.</summary>
    public bool MayBeRehearsal { get; init; }
}
