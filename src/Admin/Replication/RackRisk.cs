using Millrace.Client;

namespace Millrace.Admin.Replication;

/// <summary>
/// The partitions that have several replicas in one rack, and too few elsewhere to take acks=all writes without it.
/// </summary>
public sealed record RackRisk(string Rack, IReadOnlyList<TopicPartition> Partitions)
{
    public const string Remedy = "'millrace cluster rebalance' spreads replicas over the racks of all running nodes. "
        + "If those racks are too few, first add a node in another.";

    private const int MaxNamed = 10;

    public string Text =>
        $"The loss of rack {Rack} would stop acks=all writes to {Partitions.Count} partitions: "
        + string.Join(", ", Partitions.Take(MaxNamed))
        + (Partitions.Count > MaxNamed ? $" and {Partitions.Count - MaxNamed} more." : ".");

    /// <summary>A cluster in one rack, or without racks, is not meant to survive the loss of one.</summary>
    public static IReadOnlyList<RackRisk> In(ClusterStatus status)
    {
        var racks = status.Brokers.ToDictionary(broker => broker.Id, broker => broker.Rack);
        if (racks.Values.OfType<string>().Distinct().Count() < 2)
            return [];
        return
        [
            .. from partition in status.Partitions
               let needed = Math.Min(partition.MinInSync, partition.Replicas.Count)
               from inRack in partition.Replicas.Select(racks.GetValueOrDefault).OfType<string>().CountBy(rack => rack)
               where inRack.Value > 1 && partition.Replicas.Count - inRack.Value < needed
               group partition.Id by inRack.Key into stopped
               orderby stopped.Key
               select new RackRisk(stopped.Key, [.. stopped]),
        ];
    }

    /// <summary>Counts the moves that leave their partition in fewer racks than it has.</summary>
    public static int CountNarrowed(ClusterStatus status, IEnumerable<ReplicaMove> plan)
    {
        var racks = status.Brokers.ToDictionary(broker => broker.Id, broker => broker.Rack);
        return plan.Count(move => Spread(move.To) < Spread(move.From));

        int Spread(IEnumerable<int> replicas) =>
            replicas.Select(racks.GetValueOrDefault).OfType<string>().Distinct().Count();
    }
}
