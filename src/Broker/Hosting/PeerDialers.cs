using Millrace.Base;
using Millrace.Broker.Cluster;
using Millrace.Broker.Io.Net;
using Millrace.Broker.Io.Tls;
using Millrace.Broker.Network;
using Millrace.Core.Configs;

namespace Millrace.Broker.Hosting;

/// <summary>Builds the connections to other nodes with the security of the listener that they go to.</summary>
/// <param name="cluster">Null on a single node, which connects to no other.</param>
internal sealed class PeerDialers(ClusterSettings? cluster, NodeTls tls, LoginParts logins, Action<Notice> log)
{
    public IPeers ToBrokers() => cluster is not { IsBroker: true } ? new Peers(new TcpDialer())
        : new Peers(For(cluster.InterBrokerListenerName, cluster.InterBrokerProtocol, isController: false));

    public IPeers? ToControllers() => cluster is null ? null
        : new Peers(For(cluster.ControllerListenerName, cluster.ControllerProtocol, isController: true));

    /// <summary>
    /// Null on a node that is only a controller and lacks the settings of the listener between brokers.
    /// </summary>
    public IDialer? ForRelays()
    {
        try
        {
            return For(cluster!.InterBrokerListenerName, cluster.InterBrokerProtocol, isController: false);
        }
        catch (InvalidConfigException missing) when (!cluster!.IsBroker)
        {
            log($"This node's connectors and console cannot reach the brokers: {missing.Message.As("reason")}");
            return null;
        }
    }

    private IDialer For(string listener, SecurityProtocol protocol, bool isController)
    {
        var dialer = protocol.UsesTls ? tls.Dialer(new TcpDialer(), listener, protocol) : new TcpDialer();
        return protocol.UsesSasl ? logins.LoggingIn(dialer, listener, isController) : dialer;
    }
}
