using Millrace.Broker.Cluster;
using Millrace.Broker.Cluster.Control;
using Millrace.Broker.Cluster.Quorum;
using Millrace.Broker.Network;
using Millrace.Broker.Requests.Authorization;
using Millrace.Broker.Requests.Security;
using Millrace.Core.Authorization;
using Millrace.Protocol.Messages;

namespace Millrace.Broker.Requests.Cluster;

/// <summary>
/// The APIs of a voter's controller listener: those that brokers use, and the administrative ones for tools with
/// <c>--bootstrap-controller</c>.
/// </summary>
internal static class ControllerApiTable
{
    public static RequestDispatcher Dispatcher(
        NodeMetadata metadata, ControllerChannel controller, ClusterSettings cluster, RecoveryRequests recovery,
        CrashWatch crashes, AccessControl? control)
    {
        var handlers = new Dictionary<ApiKey, RequestHandler>();
        foreach (var api in Apis.All)
        {
            if (ControllerMessages.New(api.Key) is var (request, _))
            {
                handlers[api.Key] = ControllerCall.Of(api.Key, request).IsOfBroker
                    ? new BrokerToControllerHandler(controller, crashes) { Rule = Rules.OfController(api.Key) }
                    : request is CreateDelegationTokenRequest or RenewDelegationTokenRequest
                        or ExpireDelegationTokenRequest
                    ? new DelegationTokenHandler(controller) { Rule = Rules.OfController(api.Key) }
                    : new ForwardingHandler(controller) { Rule = Rules.OfController(api.Key), Metadata = metadata };
            }
        }

        foreach (var (key, handler) in AclApis.Of(metadata, control, key => handlers[key]))
            handlers[key] = handler;
        handlers[ApiKey.Envelope] =
            new EnvelopeHandler(controller, metadata) { Rule = Rules.OnCluster(AclOperation.ClusterAction) };
        handlers[ApiKey.DescribeCluster] =
            new DescribeControllersHandler(metadata, cluster, recovery) { Rule = Rules.OnCluster(AclOperation.Alter) };
        ApiKey[] logins = cluster.ControllerProtocol.UsesSasl ? [ApiKey.SaslHandshake, ApiKey.SaslAuthenticate] : [];
        handlers[ApiKey.ApiVersions] =
            new ApiVersionsHandler(node: null, metadata, [.. handlers.Keys, .. logins]) { Rule = AccessRule.Open };
        return new RequestDispatcher(handlers) { Control = control };
    }
}
