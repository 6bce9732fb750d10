using Millrace.Broker.Partitions;
using Millrace.Core.Controller;
using Millrace.Protocol.Wire;
using Millrace.Simulation.Machine;

namespace Millrace.Simulation.Ledgers;

/// <summary>
/// The history of every replicated partition, internal ones included, as the brokers' own state shows it.
/// 1. An epoch has at most one leader, and that is one process.
/// 2. The leader of the newest epoch has every offset that any leader has committed.
/// 3. Once that leader shows a high watermark, it is not below its predecessors'.
/// 4. A committed record is on the leader's stable storage.
/// </summary>
internal sealed class LeaderLedger(World world)
{
    private readonly Dictionary<(Uuid Topic, int Partition), History> _histories = [];

    /// <summary>The highest epoch that any replica has shown; -1 if none has.</summary>
    public int NewestEpoch(Uuid topic, int partition) =>
        _histories.GetValueOrDefault((topic, partition))?.Image.LeaderEpoch.Value ?? -1;

    /// <summary>Whether every partition that the node may lead has another replica that may lead it.</summary>
    public bool HasOtherCandidates(int node) => _histories.Values.All(history =>
        history.Image.Replicas.Where(history.Image.MayLead).ToList() is var candidates
        && (candidates.Count > 1 || !candidates.Contains(node)));

    public bool IsDeposed(SimNode node)
    {
        ObserveAll();
        var isDeposed = node.Broker!.Topics.All.Any(
            replica => replica.IsLeader && replica.LeaderEpoch < Of(replica).Image.LeaderEpoch);
        if (isDeposed && !node.Broker.IsDead)
            world.Sometimes.Count(Rare.DeposedLeaderAsked);
        return isDeposed;
    }

    public void ObserveAll()
    {
        foreach (var node in world.Nodes)
            Observe(node.Broker!);
    }

    public void Observe(SimBroker broker)
    {
        if (broker.IsDead)
            return;
        foreach (var topic in broker.Topics.Topics)
        {
            var ledger = world.Ledger.Find(topic.Id);
            foreach (var replica in topic.Replicas)
            {
                if (replica is not null)
                    Observe(broker, replica, ledger?.Partitions.ElementAtOrDefault(replica.Id.Partition));
            }
        }
    }

    private void Observe(SimBroker broker, Partition replica, PartitionLedger? ledger)
    {
        var history = Of(replica);
        if (replica.Image.PartitionEpoch > history.Image.PartitionEpoch || history.Image == PartitionImage.Unknown)
            Follow(replica, history);
        var end = replica.IsOpen ? replica.Log.LogEndOffset.Value : -1;
        if (history.Ends.TryGetValue(broker, out var before) && end < before)
            world.Sometimes.Count(Rare.FollowerTruncated);
        history.Ends[broker] = end;
        if (!replica.IsLeader)
            return;
        var (id, epoch) = (broker.Node.Id, replica.LeaderEpoch.Value);
        if (!history.Leaders.TryAdd(epoch, broker) && history.Leaders[epoch] is var other && other != broker)
            world.Fail($"{replica.Id}: epoch {epoch} has two leaders, on nodes {other.Node.Id} and {id}");
        if (!replica.IsOpen)
            return;

        var committed = replica.HighWatermark.Value;
        if (committed > end || replica.HighWatermark > replica.DurableOffset)
            world.Fail($"{replica.Id}: leader {id} has committed up to {committed} and not flushed that");
        if (replica.LeaderEpoch == history.Image.LeaderEpoch && replica.Id.Topic != Tiering.UncleanElections.Topic)
        {
            if (end < history.Committed)
                world.Fail($"{replica.Id}: committed offsets {end} to {history.Committed - 1} are lost on leader {id}");
            else if (!replica.IsHighWatermarkStale)
                ledger?.ObserveLeader(committed, replica.Log.LogStartOffset.Value);
        }

        history.Committed = Math.Max(history.Committed, committed);
    }

    private void Follow(Partition replica, History history)
    {
        var (before, now) = (history.Image, replica.Image);
        history.Image = now;
        world.Trace.Line($"{replica.Id}: leader {now.Leader} in epoch {now.LeaderEpoch.Value}, replicas "
            + $"{string.Join(',', now.Replicas)}, ISR {string.Join(',', now.Isr)}, "
            + $"ELR {string.Join(',', now.EligibleLeaderReplicas)}; {history.Committed} committed");
        if (before == PartitionImage.Unknown)
            return;
        Count(Rare.LeaderChanged, now.Leader != before.Leader && now.Leader != PartitionImage.NoLeader);
        Count(Rare.Leaderless, now.Leader == PartitionImage.NoLeader);
        Count(Rare.ElectedFromElr, before.EligibleLeaderReplicas.Contains(now.Leader));
        Count(Rare.IsrShrank, now.Isr.Length < before.Isr.Length);
        Count(Rare.IsrGrew, now.Isr.Length > before.Isr.Length);
        Count(Rare.UnderMinIsr, now.Isr.Length < world.Scenario.Cluster!.MinIsr);
    }

    private void Count(Rare path, bool isTaken)
    {
        if (isTaken)
            world.Sometimes.Count(path);
    }

    private History Of(Partition replica)
    {
        var key = (replica.TopicId, replica.Id.Partition);
        return _histories.TryGetValue(key, out var history) ? history : _histories[key] = new History();
    }

    private sealed class History
    {
        /// <summary>The newest metadata that any replica has had.</summary>
        public PartitionImage Image { get; set; } = PartitionImage.Unknown;

        /// <summary>The highest high watermark of any leader.</summary>
        public long Committed { get; set; }

        public Dictionary<int, SimBroker> Leaders { get; } = [];

        /// <summary>The log end offset that each process had when it was last observed.</summary>
        public Dictionary<SimBroker, long> Ends { get; } = [];
    }
}
