using Millrace.Core.Controller;

namespace Millrace.Broker.Cluster.Lifecycle;

/// <summary>
/// Whether a broker has been in all of its ISRs once since its start. Later shrinks do not count, because a slow
/// follower would otherwise take the node out of service. Thread-safe.
/// </summary>
internal sealed class IsrRejoin(int nodeId)
{
    private volatile bool _hasRejoined;

    /// <summary>What is missing, as a sentence; null if nothing is. Call only while the broker is unfenced.</summary>
    public string? WhyPending(TopicsImage topics)
    {
        if (_hasRejoined)
            return null;
        var behind = topics.Values.Sum(topic => topic.Partitions.Count(IsBehind));
        if (behind > 0)
            return $"The broker has not yet rejoined the ISR of {behind} of its partitions.";
        _hasRejoined = true;
        return null;
    }

    /// <summary>Without a leader there is nothing to copy, and a replica that is being added was never in sync.
    /// </summary>
    private bool IsBehind(PartitionImage partition) => partition.HasLeader && partition.Replicas.Contains(nodeId)
        && !partition.Isr.Contains(nodeId) && !partition.AddingReplicas.Contains(nodeId);
}
