namespace Millrace.Connect.Runtime;

/// <summary>
/// A node's right to run a connector of a cluster. It can be lost unnoticed, for example while the process is frozen.
/// Exactly-once delivery rests on the transactional id, not on this; the lease only keeps a former owner from taking
/// the id or the source back.
/// </summary>
public interface IConnectorLease
{
    int NodeId { get; }

    /// <summary>Differs from its last value on this node if another node may have run the connector since.</summary>
    long Tenure { get; }

    /// <summary>Whether the lease is known to be lost. A connector that stops then leaves the source alone.</summary>
    bool IsLost { get; }

    /// <summary>False while a node may run a release that reads only events in a journal.</summary>
    bool AllNodesReadRows => true;

    /// <summary>Returns once the cluster has confirmed the lease. If it is lost, waits until cancelled.</summary>
    Task ConfirmAsync(CancellationToken cancellation);
}
