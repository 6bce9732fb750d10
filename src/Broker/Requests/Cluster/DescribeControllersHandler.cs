using Millrace.Base;
using Millrace.Broker.Cluster;
using Millrace.Broker.Cluster.Quorum;
using Millrace.Broker.Network;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Broker.Requests.Cluster;

/// <summary>
/// DescribeCluster (key 60) on the controller listener: the voters and the active one (KIP-919). It needs Alter on the
/// cluster, and its tagged fields carry the requests of <c>millrace cluster recover</c>.
/// </summary>
internal sealed class DescribeControllersHandler(
    NodeMetadata metadata, ClusterSettings cluster, RecoveryRequests recovery) : RequestHandler<DescribeClusterRequest>
{
    private const sbyte Controllers = 2;

    protected override void Handle(PendingRequest pending, DescribeClusterRequest request)
    {
        var response = new DescribeClusterResponse { EndpointType = Controllers };
        if (request.EndpointType == Controllers)
        {
            (response.ClusterId, response.ControllerId) = (metadata.ClusterId, metadata.ControllerId);
            foreach (var voter in cluster.Voters)
                response.Brokers.Add(new() { BrokerId = voter.Id, Host = voter.Host, Port = voter.Port });
        }
        else
        {
            response.ErrorCode = pending.Version == 0 ? ErrorCode.InvalidRequest : ErrorCode.MismatchedEndpointType;
            response.ErrorMessage = "This port serves controllers. Give the address of a broker's listener.";
        }

        var action = (RecoveryAction)request.RecoveryAction;
        if (action == RecoveryAction.None || response.ErrorCode != ErrorCode.None)
        {
            pending.Reply(response);
            return;
        }

        recovery.Handle(action, request.RecoverySource, $"{pending.Session.Principal}", (report, refusal) =>
        {
            response.Recovery = report.ToJson();
            response.ErrorCode = refusal is null ? ErrorCode.None : ErrorCode.InvalidRequest;
            response.ErrorMessage = refusal;
            pending.Reply(response);
        });
    }
}
