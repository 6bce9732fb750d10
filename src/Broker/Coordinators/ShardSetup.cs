using Millrace.Base;

namespace Millrace.Broker.Coordinators;

/// <summary>What the shards of all coordinators run on.</summary>
/// <param name="Timers">The loop of their timers.</param>
/// <param name="Log">Receives messages about state that cannot be served.</param>
internal sealed record ShardSetup(ILoop Timers, Action<Notice> Log)
{
    /// <summary>The loop on which a node of a cluster loads shards. A single node, with null, loads at once.</summary>
    public ILoop? Loader { get; init; }
}
