using Millrace.Broker.Cluster;
using Millrace.Broker.Network;
using Millrace.Core.Authorization;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Broker.Requests.Cluster;

/// <summary>DescribeCluster (key 60), versions 0 to 2. A broker's port describes only broker endpoints.</summary>
internal sealed class DescribeClusterHandler(NodeIdentity node, NodeMetadata metadata, NodeProblems problems)
    : RequestHandler<DescribeClusterRequest>
{
    private const sbyte Brokers = 1;
    private const sbyte Controllers = 2;

    protected override void Handle(PendingRequest pending, DescribeClusterRequest request)
    {
        var response = new DescribeClusterResponse { ClusterId = node.ClusterId, EndpointType = request.EndpointType };
        if (request.EndpointType != Brokers)
        {
            response.ClusterId = "";
            response.EndpointType = Brokers;
            response.ErrorCode = request.EndpointType == Controllers
                ? ErrorCode.MismatchedEndpointType
                : ErrorCode.UnsupportedEndpointType;
            response.ErrorMessage = "This port serves brokers.";
        }
        else
        {
            response.Brokers = [.. Describe(pending, request.IncludeFencedBrokers)];

            // Clients send their changes to this id, so it must be a broker that they can reach.
            var controller = metadata.ControllerId;
            response.ControllerId =
                response.Brokers.Exists(it => it.BrokerId == controller && !it.IsFenced) ? controller : node.NodeId;
            if (request.IncludeClusterAuthorizedOperations)
                response.ClusterAuthorizedOperations = pending.Access.OperationsOnCluster();
            if (request.IncludeProblems
                && pending.Access.Permits(AclOperation.Describe, ResourceType.Cluster, Access.Cluster))
                response.Problems = problems.ToJson(node.NodeId);
        }

        pending.Reply(response);
    }

    private IEnumerable<DescribeClusterResponse.DescribeClusterBroker> Describe(PendingRequest pending, bool withFenced)
    {
        var brokers = metadata.Image.Brokers;
        foreach (var it in new BrokerAddresses(brokers, node, pending.Connection) { AreForDisplay = true }.All)
            yield return new() { BrokerId = it.NodeId, Host = it.Host, Port = it.Port, Rack = it.Rack };
        foreach (var fenced in brokers.Brokers.Values.Where(it => withFenced && it.IsFenced))
        {
            var endpoints = fenced.Registration.EndPoints;
            if ((endpoints.Find(it => it.Name == pending.Connection.ListenerName) ?? endpoints.FirstOrDefault())
                is { } at)
            {
                yield return new()
                {
                    BrokerId = fenced.Id,
                    Host = at.Host,
                    Port = at.Port,
                    Rack = fenced.Registration.Rack,
                    IsFenced = true,
                };
            }
        }
    }
}
