using System.Globalization;
using Millrace.Base.Config;

namespace Millrace.Core.Replication;

/// <summary>The replication settings of one topic on one node.</summary>
internal sealed record ReplicaSettings(int NodeId, int MinInSyncReplicas)
{
    public static readonly ReplicaSettings Default = new(-1, 1);

    public ThrottledPartitions ThrottledAsLeader { get; init; }

    public ThrottledPartitions ThrottledAsFollower { get; init; }
}

/// <summary>The partitions of a topic whose replicas on this node are throttled (KIP-73); none by default.</summary>
internal readonly record struct ThrottledPartitions(bool IsAll, IReadOnlySet<int>? Listed)
{
    /// <summary>Reads <c>*</c> or a list of <c>partition:broker</c>.</summary>
    public static ThrottledPartitions Parse(string text, int nodeId)
    {
        if (text.Length == 0)
            return default;
        var listed = new HashSet<int>();
        foreach (string item in ConfigText.Items(text))
        {
            if (item.Split(':') is [var first, var second]
                && int.TryParse(first, CultureInfo.InvariantCulture, out int partition)
                && int.TryParse(second, CultureInfo.InvariantCulture, out int broker) && broker == nodeId)
                listed.Add(partition);
        }

        return new ThrottledPartitions(text.Trim() == "*", listed);
    }

    public bool Contains(int partition) => IsAll || Listed?.Contains(partition) == true;
}
