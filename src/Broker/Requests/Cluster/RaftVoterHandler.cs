using Millrace.Broker.Cluster.Control;
using Millrace.Broker.Network;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Requests.Cluster;

/// <summary>
/// AddRaftVoter (key 80), versions 0 and 1, and RemoveRaftVoter (key 81), version 0, on a broker's listener. It refuses
/// what a single node refuses too; <see cref="VoterChanges"/> decides the rest.
/// </summary>
internal sealed class RaftVoterHandler(ControllerChannel controller, NodeIdentity node) : ForwardingHandler(controller)
{
    protected override IMessage? Refusal(PendingRequest pending, IMessage request)
    {
        var call = ControllerCall.Of((ApiKey)pending.Header.ApiKey, request);
        var cluster = request is AddRaftVoterRequest add ? add.ClusterId : ((RemoveRaftVoterRequest)request).ClusterId;
        if (cluster is not null && cluster != node.ClusterId)
            return Refusals.Undecided(call, ErrorCode.InconsistentClusterId, $"This is cluster {node.ClusterId}.");
        return request is AddRaftVoterRequest { Listeners: [] }
            ? Refusals.Undecided(call, ErrorCode.InvalidRequest, "The voter has no listeners.")
            : null;
    }
}
