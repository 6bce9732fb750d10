using System.Net;
using Millrace.Base.Config;
using Millrace.Broker;
using Millrace.Broker.Cluster;
using Millrace.Core.Configs;

namespace Millrace.Configuration;

/// <summary>Joins Kafka's lists of listeners, advertised addresses and protocols by listener name.</summary>
/// <remarks>
/// <para>With several client listeners, what Kafka refuses is refused. With one, a mistake that does not affect that
/// listener is only a warning, because such configurations have always been served.</para>
/// </remarks>
internal sealed class ListenerSettings
{
    private const string Listeners = "listeners";
    private const string Advertised = "advertised.listeners";
    private const string Protocols = "listener.security.protocol.map";
    private const string InterBroker = "inter.broker.listener.name";
    private const string Controllers = "controller.listener.names";
    private const string Plaintext = "PLAINTEXT";

    private readonly IReadOnlyDictionary<string, GivenValue> _given;
    private readonly SettingsReport _report;
    private readonly ClusterSettings? _cluster;
    private readonly Dictionary<string, string> _protocols = [];
    private readonly string[] _controllers;
    private readonly List<KafkaListener> _all;
    private readonly List<KafkaListener> _clients;
    private readonly List<KafkaListener> _advertised;

    private ListenerSettings(
        IReadOnlyDictionary<string, GivenValue> given, ClusterSettings? cluster, SettingsReport report)
    {
        (_given, _cluster, _report) = (given, cluster, report);
        _controllers = ConfigText.Items(Value(Controllers).Text.ToUpperInvariant());
        _all = KafkaListener.ParseAll(Value(Listeners).Text);
        _clients = _all.FindAll(listener => !_controllers.Contains(listener.Name));
        if (cluster is { IsBroker: false })
        {
            if (_clients.Count > 0 && given.ContainsKey(Listeners))
                report.Warn(Value(Listeners), $"{_clients[0].Name} is not opened: process.roles lacks broker");
            _all.RemoveAll(_clients.Contains);
            _clients.Clear();
        }

        _advertised = KafkaListener.ParseAll(Value(Advertised).Text);
    }

    private Voter? OwnVoter => _cluster?.Seed.FirstOrDefault(voter => voter.Id == _cluster.NodeId);

    private string InterBrokerName =>
        (Value(InterBroker).Text is { Length: > 0 } name ? name
            : Value(TlsConfigs.InterBrokerProtocol).Text).Trim().ToUpperInvariant();

    /// <summary>
    /// The listeners for clients, in the given order, and the cluster's settings with the controller listener.
    /// Incomplete if the report has problems.
    /// </summary>
    public static (List<BrokerListener>, ClusterSettings?) Read(
        IReadOnlyDictionary<string, GivenValue> given, IPEndPoint http, ClusterSettings? cluster, SettingsReport report)
    {
        var settings = new ListenerSettings(given, cluster, report);
        settings.CheckNames();
        settings.CheckPorts();
        settings.CheckProtocols();
        settings.CheckAdvertised();
        return (
            [.. settings._clients.Select(listener => settings.Resolve(listener, http)).OfType<BrokerListener>()],
            settings.WithControllerListener(settings.WithProtocols(), http));
    }

    /// <summary>Null if the map lacks the name and it is not that of a protocol.</summary>
    private SecurityProtocol? ProtocolOf(string name) =>
        SecurityProtocols.Parse(_protocols.GetValueOrDefault(name, name));

    /// <summary>The cluster's settings with the listeners on which this node reaches the others.</summary>
    private ClusterSettings? WithProtocols()
    {
        if (_cluster is null)
            return null;
        var brokers = _clients is [var only] ? only.Name : InterBrokerName;
        var controllers = _controllers.FirstOrDefault() ?? _cluster.ControllerListenerName;
        return _cluster with
        {
            InterBrokerListenerName = brokers,
            InterBrokerProtocol = ProtocolOf(brokers) ?? SecurityProtocol.Plaintext,
            ControllerListenerName = controllers,
            ControllerProtocol = ProtocolOf(controllers) ?? SecurityProtocol.Plaintext,
        };
    }

    /// <summary>A voter that names no controller listener binds its address in controller.quorum.voters.</summary>
    private ClusterSettings? WithControllerListener(ClusterSettings? cluster, IPEndPoint http)
    {
        if (cluster is not { IsController: true, ControllerListenerName: var name })
            return cluster;
        var listener = _all.Except(_clients).FirstOrDefault(it => it.Name == name)
            ?? (OwnVoter is { } voter ? new KafkaListener(name, voter.Host, voter.Port, true) : null);
        if (listener is null)
        {
            Refuse(QuorumConfigs.Roles, $"a controller needs a listener in {Listeners} that {Controllers} names");
            return cluster;
        }

        if (_clients.Find(it => it.Port == listener.Port) is { } client && !_all.Contains(listener))
        {
            Refuse(QuorumConfigs.Voters, $"port {listener.Port} is that of the listener {client.Name}: give the port "
                + $"of a listener that is in {Controllers}");
        }

        return cluster with { ControllerListener = Resolve(listener, http)?.Address };
    }

    private void CheckNames()
    {
        if (_clients.Count == 0 && _cluster is not { IsBroker: false })
            Refuse(Listeners, $"has no listener for clients: add one that is not in {Controllers}");
        foreach (var (key, list) in new[] { (Listeners, _all), (Advertised, _advertised) })
        {
            foreach (var twice in list.CountBy(listener => listener.Name).Where(name => name.Value > 1))
                RefuseIfSeveral(key, $"{twice.Key} appears twice: give each NAME://HOST:PORT a name of its own");
        }

        foreach (var name in _all.Select(listener => listener.Name).Intersect(_controllers))
        {
            var reason = _cluster is null ? "the controller runs inside the broker"
                : !_cluster.IsController ? "this node is no voter"
                : name != _controllers[0] ? $"only the first of {Controllers} is" : null;
            if (reason is not null)
                _report.Warn(Value(Listeners), $"{name} is not opened: {reason}");
        }

        foreach (var key in _given.Keys)
        {
            if (ConnectionConfigs.ListenerOf(key) is { } name && !Has(_clients, name.ToUpperInvariant()))
                _report.Warn(Value(key), $"no effect, {Listeners} has no client listener named {name}");
        }
    }

    private void CheckPorts()
    {
        foreach (var listener in _all.Except(_clients).Where(listener => listener.Port is null))
            RefuseIfSeveral(Listeners, $"give {listener.Name} as NAME://HOST:PORT with a port up to 65535");
        foreach (var same in _all.Where(listener => listener.Port > 0).GroupBy(listener => listener.Port))
        {
            var families = same.Select(it => IPAddress.TryParse(it.Host, out var ip) ? ip : null)
                .Select(ip => ip?.AddressFamily).ToList();
            if (families.Count > 1 && (families is not [{ } one, { } other] || one == other))
            {
                RefuseIfSeveral(Listeners, $"{string.Join(" and ", same.Select(it => it.Name))} share port "
                    + $"{same.Key}: give each a port of its own, or one an IPv4 and the other an IPv6 address");
            }
        }
    }

    private void CheckProtocols()
    {
        foreach (var pair in ConfigText.Items(Value(Protocols).Text.ToUpperInvariant()))
        {
            if (pair.Split(':', StringSplitOptions.TrimEntries) is not [var name, var protocol])
                RefuseIfSeveral(Protocols, $"give {pair} as NAME:PROTOCOL");
            else if (!_protocols.TryAdd(name, protocol))
                RefuseIfSeveral(Protocols, $"{name} appears twice: keep one");
            else if (SecurityProtocols.Parse(protocol) is null)
                RefuseIfSeveral(Protocols, $"{protocol} must be one of {string.Join(", ", SecurityProtocols.Names)}");
        }

        foreach (var name in _all.Select(listener => listener.Name))
        {
            var missing = $"{name} has no security protocol: add {name}:{Plaintext} to {Protocols}";
            if (ProtocolOf(name) is null && Has(_clients, name))
                Refuse(Listeners, missing);
            else if (_given.ContainsKey(Protocols) && !_protocols.ContainsKey(name))
                RefuseIfSeveral(Listeners, missing);
        }
    }

    private void CheckAdvertised()
    {
        foreach (var entry in _advertised)
        {
            var isUsed = _clients.Exists(listener => ReferenceEquals(AdvertisedOf(listener), entry));
            Action<string, string> report = isUsed ? Refuse : RefuseIfSeveral;
            if (entry.Port is null)
                report(Advertised, "must be HOST:PORT or a list of NAME://HOST:PORT");
            else if (IsWildcard(entry.Host))
                report(Advertised,
                    $"clients cannot connect to {entry.Host}: give this machine's name, or leave it out");
            else if (entry.HasName && !Has(_all, entry.Name) && !_controllers.Contains(entry.Name))
                RefuseIfSeveral(Advertised, $"{entry.Name} is not in {Listeners}: add it there, or correct the name");
        }

        var unadvertised = _clients.FindAll(listener => AdvertisedOf(listener) is null);
        foreach (var listener in unadvertised)
        {
            if (_advertised.Count == 0 && _clients.Count > 1 && IsWildcard(listener.Host))
                Refuse(Listeners, $"clients cannot connect to {listener.Host}: add {listener.Name} to {Advertised}");
            else if (_advertised.Count > 0 && (_clients.Count == 1 || listener.Name == InterBrokerName))
                Refuse(Advertised, $"has no address for {listener.Name}: add {listener.Name}://HOST:PORT");
            else if (_advertised.Count > 0)
                _report.Warn(Value(Advertised), $"{listener.Name} is missing; its clients get the address they used");
        }

        if (_clients.Count > 1 && !Has(_clients, InterBrokerName))
        {
            Refuse(_given.ContainsKey(InterBroker) ? InterBroker : Listeners, $"no listener is named "
                + $"{InterBrokerName}: set {InterBroker} to one of {string.Join(", ", _clients.Select(l => l.Name))}");
        }
    }

    /// <summary>A lone advertised address belongs to a lone listener whatever its name, as with --kafka.</summary>
    private KafkaListener? AdvertisedOf(KafkaListener listener) =>
        _clients.Count == 1 && _advertised is [var only] && !_controllers.Contains(only.Name) ? only
            : _advertised.Find(entry => entry.Name == listener.Name);

    private BrokerListener? Resolve(KafkaListener listener, IPEndPoint http)
    {
        var host = listener.Host.Length == 0 ? "0.0.0.0" : listener.Host;
        if (ListenAddress.Parse(listener.Port is null ? "" : $"{host}:{listener.Port}", out var problem) is not { } at)
        {
            Refuse(Listeners, problem);
            return null;
        }

        if (http.Port != 0 && http.Port == at.Port && http.AddressFamily == at.AddressFamily
            && (http.Equals(at) || BrokerListener.IsWildcard(http.Address) || BrokerListener.IsWildcard(at.Address)))
        {
            Refuse(_given.ContainsKey("http.listeners") ? "http.listeners" : Listeners,
                "each of listeners and http.listeners needs a port of its own");
        }

        // Without advertised.listeners, Kafka advertises the listeners as they are written.
        var advertised = AdvertisedOf(listener)
            ?? (_clients.Count > 1 && _advertised.Count == 0 && listener.Host.Length > 0 ? listener : null);

        // Other brokers give out this address, so it cannot depend on a connection.
        if (_cluster is not null && advertised is null)
            advertised = listener with { Host = IsWildcard(host) ? OwnVoter?.Host ?? "" : host };
        if (_clients.Contains(listener) && (_clients.Count == 1 || listener.Name == InterBrokerName)
            && _cluster?.Seed.Concat(_cluster.BootstrapServers).All(voter => !IsLoopback(voter.Host)) == true
            && IsLoopback(advertised!.Host))
        {
            _report.Warn(Value(_advertised.Count > 0 ? Advertised : Listeners), "other brokers cannot reach "
                + $"{advertised.Host} unless they run on this machine: give {listener.Name} this machine's name");
        }

        return new BrokerListener(listener.Name, at)
        {
            Protocol = ProtocolOf(listener.Name) ?? SecurityProtocol.Plaintext,
            AdvertisedHost = advertised?.Host is "" ? Dns.GetHostName() : advertised?.Host,
            AdvertisedPort = advertised?.Port ?? 0,
            IsDualStack = at.Port == 0 || (at.Port != http.Port && _clients.Count(it => it.Port == at.Port) == 1),
            IsProtected = _clients.Count > 1 && listener.Name == InterBrokerName,
        };
    }

    private static bool Has(List<KafkaListener> list, string name) => list.Exists(listener => listener.Name == name);

    private static bool IsLoopback(string host) =>
        host == "localhost" || (IPAddress.TryParse(host, out var address) && IPAddress.IsLoopback(address));

    private static bool IsWildcard(string host) =>
        IPAddress.TryParse(host, out var address) && BrokerListener.IsWildcard(address);

    private GivenValue Value(string key) =>
        _given.GetValueOrDefault(key) ?? new GivenValue(key, BrokerConfigs.Find(key)?.Default ?? "", "default");

    private void Refuse(string key, string problem) => _report.Refuse(Value(key), problem);

    /// <summary>Reports what Kafka refuses although a lone client listener works with it.</summary>
    private void RefuseIfSeveral(string key, string problem)
    {
        if (_clients.Count > 1)
            Refuse(key, problem);
        else
            _report.Warn(Value(key), problem);
    }
}
