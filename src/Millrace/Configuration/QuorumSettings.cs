using Millrace.Base.Config;
using Millrace.Broker.Cluster;
using Millrace.Broker.Cluster.Quorum;
using Millrace.Core.Configs;

namespace Millrace.Configuration;

/// <summary>Decides from Kafka's settings whether a node runs alone or in a cluster, and checks a member's.</summary>
internal sealed class QuorumSettings(IReadOnlyDictionary<string, GivenValue> given, SettingsReport report)
{
    private readonly string[] _entries = Items(given, QuorumConfigs.Voters);
    private readonly string[] _bootstrap = Items(given, QuorumConfigs.BootstrapServers);
    private readonly string[] _roles = Items(given, QuorumConfigs.Roles);
    private readonly string[] _etcd = Items(given, QuorumConfigs.EtcdEndpoints);

    private bool IsBroker => _roles.Length == 0 || _roles.Contains("broker");

    /// <summary>Whether a single node ignores the setting.</summary>
    public static bool IsOnlyForClusters(string key) =>
        QuorumConfigs.OfBroker.Concat(ControllerConfigs.OfBroker).Concat(ReplicationConfigs.OfBroker)
            .Any(config => config.Name == key);

    public bool IsCluster(int nodeId, string data) =>
        (!IsBroker && _roles.Contains("controller")) || _etcd.Length > 0 || _entries.Length > 1
        || _bootstrap.Length > 1 || (_entries.Length + _bootstrap.Length > 0 && IsOfMember(data))
        || FollowsOneController(nodeId, data);

    /// <summary>Reads a cluster member's settings; null if the report has problems with the voters.</summary>
    public ClusterSettings? Read(BrokerSettings broker)
    {
        if (_entries.Length == 0 && (_bootstrap.Length == 0 || _etcd.Length > 0))
        {
            report.Refuse(given[_etcd.Length > 0 ? QuorumConfigs.EtcdEndpoints : QuorumConfigs.Roles],
                $"needs {QuorumConfigs.Voters}: give each controller as ID@HOST:PORT");
            return null;
        }

        if (ReadVoters(broker) is not { } voters || ReadBootstrapServers() is not { } bootstrap)
            return null;
        var hasSeveral = voters.Count > 1 || bootstrap.Count > 1;
        foreach (var (key, value) in given.Where(it => it.Value.Text == "1" && hasSeveral))
        {
            if (key.EndsWith(".replication.factor", StringComparison.Ordinal))
                report.Warn(value, "such topics are offline whenever one node is; remove it for three replicas");
        }

        var heartbeatMs = broker[QuorumConfigs.Heartbeat];
        if (given.TryGetValue(ControllerConfigs.BrokerSessionTimeoutMs, out var session)
            && broker[ControllerConfigs.BrokerSessionTimeoutMs] <= heartbeatMs)
            report.Refuse(session, $"must exceed {QuorumConfigs.Heartbeat}={heartbeatMs}; raise it");
        return new ClusterSettings(broker.NodeId, voters)
        {
            IsBroker = IsBroker,
            IsController = _roles.Contains("controller") || voters.Exists(voter => voter.Id == broker.NodeId),
            BootstrapServers = bootstrap,
            EtcdEndpoints = _etcd,
            Rack = broker.Find(QuorumConfigs.Rack, out _) is { Length: > 0 } rack ? rack : null,
            FetchTimeoutMs = Math.Clamp(broker[QuorumConfigs.FetchTimeout], 500, 600_000),
            HeartbeatIntervalMs = heartbeatMs,
            SessionTimeoutMs =
                Math.Max(broker[ControllerConfigs.BrokerSessionTimeoutMs], session is null ? heartbeatMs * 9L / 2 : 0),
            IsShutdownControlled = broker[QuorumConfigs.ControlledShutdown],
        };
    }

    /// <summary>
    /// Whether the one controller in the settings is another node. Earlier releases ran such a node alone, so one that
    /// has data and has never joined a cluster still does.
    /// </summary>
    private bool FollowsOneController(int nodeId, string data)
    {
        var namesAnother = _entries is [var only]
            ? _roles is ["broker"] && Voter.Parse(only) is { } voter && voter.Id != nodeId
            : _bootstrap is [var server] && _roles.Length > 0 && (_roles is ["broker"] || IsElsewhere(server));
        if (!namesAnother)
            return false;
        if (!File.Exists(Path.Combine(data, "meta.properties"))
            || !Directory.Exists(Path.Combine(data, MetadataFiles.Folder)))
            return true;
        report.Warn(given[_entries.Length > 0 ? QuorumConfigs.Voters : QuorumConfigs.BootstrapServers],
            $"no effect, '{data}' holds the data of a single node, so this node runs alone. Give another directory to "
            + "join that controller's cluster");
        return false;
    }

    /// <summary>Kafka's file for a single node names that node itself, so only a clear difference counts.</summary>
    private bool IsElsewhere(string server)
    {
        var name = Items(given, "controller.listener.names").FirstOrDefault()?.ToUpperInvariant();
        var own = Own("advertised.listeners") ?? Own("listeners");
        if (own is null || HostPort.Parse(server) is not { } address)
            return false;
        return (own.Port != address.Port && Own("listeners")?.Port != address.Port)
            || (IsMachine(own.Host) && IsMachine(address.Host) && own.Host != address.Host);

        KafkaListener? Own(string key) =>
            KafkaListener.ParseAll(given.GetValueOrDefault(key)?.Text ?? "").Find(it => it.Name == name);

        static bool IsMachine(string host) => host is not ("" or "0.0.0.0" or "::" or "localhost" or "127.0.0.1");
    }

    private List<Voter>? ReadVoters(BrokerSettings broker)
    {
        var voters = _entries.Select(Voter.Parse).OfType<Voter>().ToList();
        var problem = Array.Find(_entries, entry => Voter.Parse(entry) is null) is { } malformed
            ? $"give {malformed} as ID@HOST:PORT, such as 1@kafka1:9093"
            : voters.CountBy(voter => voter.Id).FirstOrDefault(it => it.Value > 1) is { Value: > 1 } id
            ? $"node {id.Key} appears twice: give each voter its own node.id"
            : voters.CountBy(voter => voter.Address).FirstOrDefault(it => it.Value > 1) is { Value: > 1 } address
            ? $"two voters have the address {address.Key}: give each the address of its controller listener"
            : voters.Find(voter => voter.Host is "0.0.0.0" or "::") is { } wildcard
            ? $"other nodes cannot connect to {wildcard.Host}: give the name of node {wildcard.Id}'s machine"
            : _roles.Length > 0 && voters.Count > 0
                && _roles.Contains("controller") != voters.Exists(voter => voter.Id == broker.NodeId)
            ? $"must include node.id={broker.NodeId} if, and only if, {QuorumConfigs.Roles} has controller"
            : null;
        if (problem is null)
            return voters;
        report.Refuse(given[QuorumConfigs.Voters], problem);
        return null;
    }

    private List<Voter>? ReadBootstrapServers()
    {
        var servers = _bootstrap.Select(entry => Voter.Parse($"0@{entry}")).OfType<Voter>().ToList();
        if (servers.Count == _bootstrap.Length)
            return [.. servers.Select(server => server with { Id = Voter.AnyId }).Distinct()];
        report.Refuse(given[QuorumConfigs.BootstrapServers], "give each controller as HOST:PORT, such as kafka1:9093");
        return null;
    }

    private static bool IsOfMember(string data) => File.Exists(Path.Combine(data, Membership.Path));

    private static string[] Items(IReadOnlyDictionary<string, GivenValue> given, string key) =>
        ConfigText.Items(given.GetValueOrDefault(key)?.Text ?? "");
}
