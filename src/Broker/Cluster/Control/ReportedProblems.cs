using Millrace.Core.Model;

namespace Millrace.Broker.Cluster.Control;

/// <summary>The problems in each node's last heartbeat to this controller. Used on the controller's loop.</summary>
internal sealed class ReportedProblems
{
    /// <summary>The status shows a silent node as down, and what it reported before may no longer hold.</summary>
    private const int MaxAgeMs = 30_000;

    private readonly SortedDictionary<int, (List<string> Problems, Instant HeardAt)> _nodes = [];

    public void Note(int nodeId, List<string> problems, Instant now)
    {
        if (problems.Count == 0)
            _nodes.Remove(nodeId);
        else
            _nodes[nodeId] = (problems, now);
    }

    public List<string> At(Instant now) =>
        [.. _nodes.Values.Where(node => now < node.HeardAt + MaxAgeMs).SelectMany(node => node.Problems)];
}
