using Millrace.Broker.Cluster.Control;
using Millrace.Broker.Network;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Requests.Cluster;

/// <summary>
/// The requests that brokers send to the controller listener, such as BrokerHeartbeat and AlterPartition. A node that
/// is not the active controller responds with NOT_CONTROLLER.
/// </summary>
internal sealed class BrokerToControllerHandler(ControllerChannel controller, CrashWatch crashes) : RequestHandler
{
    public override void Handle(PendingRequest pending, ref WireReader body)
    {
        var key = (ApiKey)pending.Header.ApiKey;
        var call = new ControllerCall(key, pending.Version, ControllerMessages.New(key)!.Value.Request);
        call.Request.Read(ref body, pending.Version);
        if (IsDenied(pending, call.Request))
            return;
        if (call.Request is BrokerHeartbeatRequest heartbeat)
            pending.Connection.Listen(new HeartbeatSender(crashes, heartbeat.BrokerId));
        controller.Decide(
            call, response => pending.Reply(response ?? Refusals.Undecided(call, ErrorCode.NotController, "")));
    }

    /// <summary>A record, so that a connection keeps one for all heartbeats of its broker.</summary>
    private sealed record HeartbeatSender(CrashWatch Crashes, int BrokerId) : IConnectionListener
    {
        public void OnClosed(IConnection connection) => Crashes.OnBrokerClosed(BrokerId);
    }
}
