using Millrace.Core.Controller.Partitions;

namespace Millrace.Core.Controller.Brokers;

/// <summary>
/// Decides what a broker gives up whose heartbeats say that it is stalled. Unlike a dead broker it is still a replica,
/// so it gives up only what others do better.
/// <para>1. It leaves an ISR only if the responsive members are enough for writes.</para>
/// <para>2. It gives up a leadership only to a responsive member of the ISR.</para>
/// <para>3. So nothing changes when all brokers are slow.</para>
/// </summary>
internal sealed class StalledBrokers(BrokerSessions sessions, ReplicaIndex index)
{
    public void Relieve(int broker, Decision decision)
    {
        foreach (var (topic, number) in index.Of(broker, decision.Image.Topics))
        {
            var partition = decision.Partition(topic, number);
            if (!partition.Isr.Contains(broker))
                continue;
            var responsive = partition.Isr.RemoveAll(id => !sessions.IsResponsive(id));
            if (responsive.IsEmpty)
                continue;
            if (partition.Leader == broker)
                partition = partition with { Leader = partition.Replicas.First(responsive.Contains) };
            if (responsive.Length >= partition.MinIsr(decision.Rules(topic).MinInSync))
                partition = PartitionRules.WithIsr(partition, partition.Isr.Remove(broker));
            decision.Change(topic, number, partition);
        }
    }

    /// <summary>Whether the broker can be fenced: another is responsive, and no partition depends on this one.
    /// </summary>
    public bool IsDispensable(int broker, Decision decision) =>
        decision.Image.Brokers.Unfenced.Any(sessions.IsResponsive)
        && index.Of(broker, decision.Image.Topics).Select(it => decision.Partition(it.Topic, it.Index))
            .All(partition => partition.HasLeader && !partition.Isr.Contains(broker));
}
