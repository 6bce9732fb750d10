namespace Millrace.Broker.Cluster.Quorum;

/// <summary>What one run of a node passes to the next when the quorum is rebuilt.</summary>
internal static class Restarts
{
    /// <summary>The reason for leaving the cluster after which the node should start again at once.</summary>
    public const string ToRejoin =
        "The quorum has lost metadata or is being rebuilt, so this node must start again to rejoin it.";

    /// <summary>The file, in the metadata's folder, that makes the next start move etcd's data aside.</summary>
    public const string WithoutEtcd = "etcd-reset";
}
