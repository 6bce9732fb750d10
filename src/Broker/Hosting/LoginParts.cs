using System.Net;
using Millrace.Base;
using Millrace.Broker.Cluster;
using Millrace.Broker.Io;
using Millrace.Broker.Io.Logins;
using Millrace.Broker.Io.Net;
using Millrace.Broker.Network;
using Millrace.Broker.Sasl;
using Millrace.Core.Audit;
using Millrace.Core.Authorization;
using Millrace.Core.Configs;
using Millrace.Core.Model;
using Millrace.Core.Security;

namespace Millrace.Broker.Hosting;

/// <summary>
/// The logins of a node: those at its listeners, its own at other nodes, and those of the clients in its process. It is
/// built before the components that connect to other nodes, and started once the broker's components exist.
/// </summary>
/// <param name="settings">The broker's settings.</param>
/// <param name="newValidator">Creates the validator for an OAUTHBEARER listener.</param>
/// <param name="log">The server log.</param>
internal sealed class LoginParts(
    BrokerSettings settings, Func<BearerSettings, ITokenValidator>? newValidator, Action<Notice> log) : IDisposable
{
    private readonly Dictionary<string, NodeLogin> _own = [];
    private NodeLogins? _logins;
    private TunnelLogins? _tunnels;
    private Relays? _relays;

    public UserLogins Users { get; private set; } = null!;

    /// <summary>The logins of etcd's tunnels; null unless the controller listeners have SASL.</summary>
    public TunnelLogins? TunnelsOf(ClusterSettings cluster) => !cluster.ControllerProtocol.UsesSasl ? null
        : _tunnels ??= new TunnelLogins(OwnLogin(cluster.ControllerListenerName, isController: true));

    /// <summary>Returns a dialer that logs in as this node.</summary>
    /// <exception cref="InvalidConfigException">The node has no credentials for the listener.</exception>
    public IDialer LoggingIn(IDialer dialer, string listener, bool isController) =>
        new LoginDialer(dialer, OwnLogin(listener, isController).BeginAsync, log);

    /// <summary>Call before any listener accepts.</summary>
    public void Start(
        BrokerParts parts, Acceptor acceptor, MemberProcess? process, PeerDialers dialers, Func<string?> clusterId,
        IAuditLog audit)
    {
        var cluster = process?.Machine.Settings;
        var machine = ThreadPoolLogins.Machine with { NewValidator = newValidator };
        var accounts = new ScramAccounts(settings, () => parts.Metadata.Image, () => clusterId() ?? "", Clock.Machine);
        var logins = _logins = new NodeLogins(settings, accounts, machine)
        {
            Authorizer = parts.Authorizer,
            AuditLog = audit,
            Log = log,
            InterBrokerListener = cluster?.InterBrokerListenerName,
        };
        var isSecured = parts.Authorizer.IsEnabled;
        var forClients = new List<ListenerLogins>();
        foreach (var listener in acceptor.Listeners)
        {
            isSecured |= listener.Protocol != SecurityProtocol.Plaintext;

            // The users of a listener that is only for brokers get no access by HTTP.
            if (logins.Add(listener) is { } added && !(listener.IsProtected && acceptor.Listeners.Any(
                other => other.Protocol.UsesSasl && !other.IsProtected)))
                forClients.Add(added);
        }

        Users = new UserLogins(forClients, accounts, machine);
        if (process?.Acceptor?.Listeners[0] is { } own && logins.Add(own, isController: true) is { } ofControllers)
            TunnelsOf(cluster!)!.Accepting = (logins, ofControllers);
        if (isSecured || cluster is { InterBrokerProtocol: not SecurityProtocol.Plaintext })
            logins.ActingAs = Secure(parts, acceptor, cluster is null ? null : dialers.ForRelays(), machine);
    }

    public IConnectionLogin? Begin(IConnection connection) => _logins!.Begin(connection);

    /// <inheritdoc cref="Node.ClientPropertiesOf"/>
    public Dictionary<string, string> ClientPropertiesOf(KafkaPrincipal? principal, IPAddress? from) =>
        _logins!.ActingAs?.ClientProperties(
            principal ?? KafkaPrincipal.Parse(Authorizer.ServerPrincipal)!, from ?? IPAddress.Loopback) ?? [];

    public void Dispose()
    {
        _relays?.Dispose();
        _logins?.Dispose();
    }

    private ActingAs Secure(BrokerParts parts, Acceptor acceptor, IDialer? toBrokers, SaslMachine machine)
    {
        if (toBrokers is null)
            return new ActingAs(machine.RandomBytes(), relays: null);
        _relays = new Relays(settings.NodeId, acceptor.InProcessAddress.Port, () => parts.Metadata.Image.Brokers, log);
        var actingAs = new ActingAs(machine.RandomBytes(), _relays);
        _relays.Start(toBrokers, actingAs.RelayLogin);
        return actingAs;
    }

    private NodeLogin OwnLogin(string listener, bool isController)
    {
        var key = isController ? SaslConfigs.ControllerMechanism : SaslConfigs.InterBrokerMechanism;
        return _own.GetValueOrDefault(key)
            ?? (_own[key] = new NodeLogin(new SaslSettings(settings, listener).Credentials(key)));
    }
}
