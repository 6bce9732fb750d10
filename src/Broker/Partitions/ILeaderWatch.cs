using Millrace.Core.Model;

namespace Millrace.Broker.Partitions;

/// <summary>
/// Supplies time and the controller to the leaders of replicated partitions. Thread-safe, and called with a partition's
/// lock held, so it may only queue work.
/// </summary>
internal interface ILeaderWatch
{
    Instant Steady { get; }

    /// <summary>Calls <see cref="Partition.Tick"/> regularly, until that returns false.</summary>
    void Watch(Partition leader);

    /// <summary>Sends the partition's <see cref="Partition.Proposal"/> to the controller soon.</summary>
    void Propose(Partition leader);

    /// <summary>Calls back, on any thread, with whether the replicas have the roles that the cluster gave them before
    /// this call.</summary>
    void CatchUp(Action<bool> done);
}
