using Millrace.Client.Tables;

namespace Millrace.Connect.Runtime.Cluster;

/// <summary>
/// The compacted partition in which the nodes of a cluster agree on where connectors run. An append creates the topic.
/// </summary>
public interface IWorkerTopic
{
    /// <summary>Whether the cluster has ever had a connector. Cheap enough to be polled.</summary>
    bool IsInUse { get; }

    /// <summary>Whether the topic of stored connectors exists, as far as this node knows.</summary>
    bool HasStoredConnectors { get; }

    /// <summary>Returns the partition for one reader, which disposes of it. It connects on first use.</summary>
    ITableLog OpenLog();
}
