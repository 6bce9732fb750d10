using Millrace.Base;
using Millrace.Broker.Cluster.Quorum;
using Millrace.Core.Controller;

namespace Millrace.Broker.Cluster.Control;

/// <summary>
/// Detects a crashed process without waiting for a timeout: the connection of its heartbeats closes, and its port then
/// refuses a new one. The active controller watches the brokers, and the other voters watch the active controller. It
/// runs on the controller's loop.
/// 1. Both signs are needed, so neither a reset connection nor a port behind a firewall moves anything.
/// 2. A suspicion only shortens a timeout. A live process loses its role as it would after a pause, by the same epochs.
/// 3. A suspicion is bound to the broker epoch or the controller epoch in which the connection closed.
/// </summary>
internal sealed class CrashWatch(
    QuorumSession session, ClusterSettings settings, QuorumMetadataLog metadataLog, Controller core,
    ActiveController controller, Action<Notice> log)
{
    public required PortProbe Brokers { get; init; }

    public required PortProbe Controllers { get; init; }

    /// <summary>A connection on which the broker has sent heartbeats to this node has closed. Thread-safe.</summary>
    public void OnBrokerClosed(int brokerId) => session.Post(() =>
    {
        if (metadataLog.Leader is not { IsSelf: true }
            || core.Image.Brokers.Find(brokerId) is not { IsFenced: false } broker)
            return;

        // A broker registers the listener between brokers first.
        var endpoint = broker.Registration.EndPoints[0];
        var address = new PeerAddress(endpoint.Host, endpoint.Port);
        Brokers.Check(address, () => session.Run(() =>
        {
            log($"Broker {brokerId.As("broker")} counts as crashed: it has closed its connection, and "
                + $"{address.As("address")} refuses new ones.");
            controller.Run((active, _) => active.SuspectCrash(brokerId, broker.Epoch, session.Clock.Steady), _ => { });
        }));
    });

    /// <summary>A connection from this node to a controller listener has closed.</summary>
    public void OnControllerClosed(PeerAddress address)
    {
        if (metadataLog.Leader is not { } leader || leader.Address != address || !settings.MayLead)
            return;
        Controllers.Check(address, () => session.Run(() =>
        {
            if (metadataLog.Leader != leader)
                return;
            log($"The active controller {leader.NodeId.As("controller_id")} counts as crashed: it has closed its "
                + $"connection, and {address.As("address")} refuses new ones.");
            metadataLog.Election.SuspectCrash(leader.Epoch);
        }));
    }
}
