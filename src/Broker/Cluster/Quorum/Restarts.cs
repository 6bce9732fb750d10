namespace Millrace.Broker.Cluster.Quorum;

/// <summary>The reasons for leaving the cluster after which the host starts the node again at once.</summary>
internal static class Restarts
{
    public const string ToRejoin = "The quorum has lost metadata or is being rebuilt, so this node joins it again.";

    /// <summary>The host moves the folder of the node's etcd member aside first.</summary>
    public const string WithoutEtcd =
        "An operator rebuilds the quorum, so this node moves the data of its etcd member aside and joins again.";
}
