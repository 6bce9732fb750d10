using Millrace.Broker.Cluster.Quorum;
using Millrace.Core.Controller;
using Millrace.Protocol.Wire;
using Millrace.Shared.Simulated;

namespace Millrace.Simulation.Ledgers;

/// <summary>
/// No controller epoch, broker epoch or partition epoch is given twice. <see cref="LeaderLedger"/> checks leader
/// epochs, and <see cref="Ledger"/> producer ids.
/// </summary>
internal sealed class EpochLedger(World world, SimQuorum store)
{
    private readonly Dictionary<int, string> _controllers = [];
    private readonly Dictionary<long, Uuid> _brokers = [];
    private readonly Dictionary<(Uuid Topic, int Partition, int Epoch), string> _partitions = [];
    private readonly Dictionary<int, ClusterImage> _observed = [];

    public void Observe()
    {
        if (store.Entries.LastOrDefault(entry => entry.Key == QuorumKeys.Leader).Value is { } value)
        {
            var leader = LeaderRecord.Of(value);
            Note(_controllers, leader.Epoch.Value, leader.Incarnation, "controller epoch");
        }

        foreach (var node in world.Nodes)
        {
            var image = node.Broker!.Image;
            if (!ReferenceEquals(_observed.GetValueOrDefault(node.Id), image))
                Observe(_observed[node.Id] = image);
        }
    }

    private void Observe(ClusterImage image)
    {
        foreach (var broker in image.Brokers.Brokers.Values)
            Note(_brokers, broker.Epoch, broker.Registration.IncarnationId, "broker epoch");
        foreach (var topic in image.Topics.InOrder())
        {
            foreach (var (index, it) in topic.Partitions.Index())
            {
                var state = $"leader {it.Leader} in epoch {it.LeaderEpoch.Value} with ISR {string.Join(',', it.Isr)}";
                Note(_partitions, (topic.Id, index, it.PartitionEpoch), state, "partition epoch");
            }
        }
    }

    private void Note<TKey, TValue>(Dictionary<TKey, TValue> given, TKey epoch, TValue owner, string what)
        where TKey : notnull
        where TValue : IEquatable<TValue>
    {
        if (!given.TryAdd(epoch, owner) && !given[epoch].Equals(owner))
            world.Fail($"{what} {epoch} was given twice: to {given[epoch]}, and to {owner}");
    }
}
