using System.Globalization;
using Millrace.Broker.Cluster;
using Millrace.Broker.Cluster.Quorum;
using Millrace.Core.Configs;
using Millrace.Protocol.Config;

namespace Millrace.Configuration;

/// <summary>Decides from Kafka's settings whether a node runs alone or in a cluster, and checks a member's.</summary>
internal sealed class QuorumSettings(IReadOnlyDictionary<string, GivenValue> given, SettingsReport report)
{
    private const string DynamicVoters = "controller.quorum.bootstrap.servers";
    private const string Session = "broker.session.timeout.ms";

    private readonly string[] _entries = Items(given, QuorumConfigs.Voters);
    private readonly string[] _roles = Items(given, QuorumConfigs.Roles);
    private readonly string[] _etcd = Items(given, QuorumConfigs.EtcdEndpoints);

    private bool IsBroker => _roles.Length == 0 || _roles.Contains("broker");

    /// <summary>Whether a single node ignores the setting.</summary>
    public static bool IsOnlyForClusters(string key) =>
        QuorumConfigs.OfBroker.Concat(ControllerConfigs.OfBroker).Concat(ReplicationConfigs.OfBroker)
            .Any(config => config.Name == key);

    public bool IsCluster(int nodeId, string data) =>
        (!IsBroker && _roles.Contains("controller")) || _etcd.Length > 0 || _entries.Length > 1
        || FollowsOneController(nodeId, data);

    /// <summary>Reads a cluster member's settings; null if the report has problems with the voters.</summary>
    public ClusterSettings? Read(BrokerSettings broker)
    {
        if (_entries.Length == 0)
        {
            report.Refuse(given[IsBroker ? QuorumConfigs.EtcdEndpoints : QuorumConfigs.Roles],
                $"needs {QuorumConfigs.Voters}: give each controller as ID@HOST:PORT"
                + (given.ContainsKey(DynamicVoters) ? $", because {DynamicVoters} is not supported" : ""));
            return null;
        }

        if (ReadVoters(broker) is not { } voters)
            return null;
        foreach (var (key, value) in given.Where(it => it.Value.Text == "1" && voters.Count > 1))
        {
            if (key.EndsWith(".replication.factor", StringComparison.Ordinal))
                report.Warn(value, "such topics are offline whenever one node is; remove it for three replicas");
        }

        var heartbeatMs = broker.Int(QuorumConfigs.Heartbeat);
        if (given.TryGetValue(Session, out var session) && broker.Int(Session) <= heartbeatMs)
            report.Refuse(session, $"must exceed {QuorumConfigs.Heartbeat}={heartbeatMs}; raise it");
        return new ClusterSettings(broker.NodeId, voters)
        {
            IsBroker = IsBroker,
            EtcdEndpoints = _etcd,
            Rack = broker.Find(QuorumConfigs.Rack, out _) is { Length: > 0 } rack ? rack : null,
            FetchTimeoutMs = Math.Clamp(broker.Int(QuorumConfigs.FetchTimeout), 500, 600_000),
            HeartbeatIntervalMs = heartbeatMs,
            SessionTimeoutMs = Math.Max(broker.Int(Session), session is null ? heartbeatMs * 9L / 2 : 0),
            IsShutdownControlled = broker.Boolean(QuorumConfigs.ControlledShutdown),
        };
    }

    /// <summary>
    /// Whether this is a broker whose one controller is another node. Millrace 0.1.0 ran such a node alone, so one that
    /// has data and has never joined a cluster still does.
    /// </summary>
    private bool FollowsOneController(int nodeId, string data)
    {
        if (_roles is not ["broker"] || _entries is not [var only] || Parse(only) is not { } voter
            || voter.Id == nodeId)
            return false;
        if (!File.Exists(Path.Combine(data, "meta.properties")) || File.Exists(Path.Combine(data, Membership.Path))
            || !Directory.Exists(Path.Combine(data, MetadataFiles.Folder)))
            return true;
        report.Warn(given[QuorumConfigs.Voters], $"no effect, '{data}' holds the data of a single node, so this node "
            + "runs alone. Give another directory to join that controller's cluster");
        return false;
    }

    private List<Voter>? ReadVoters(BrokerSettings broker)
    {
        var voters = _entries.Select(Parse).OfType<Voter>().ToList();
        var problem = Array.Find(_entries, entry => Parse(entry) is null) is { } malformed
            ? $"give {malformed} as ID@HOST:PORT, such as 1@kafka1:9093"
            : voters.CountBy(voter => voter.Id).FirstOrDefault(it => it.Value > 1) is { Value: > 1 } id
            ? $"node {id.Key} appears twice: give each voter its own node.id"
            : voters.CountBy(voter => voter.Address).FirstOrDefault(it => it.Value > 1) is { Value: > 1 } address
            ? $"two voters have the address {address.Key}: give each the address of its controller listener"
            : voters.Find(voter => voter.Host is "0.0.0.0" or "::") is { } wildcard
            ? $"other nodes cannot connect to {wildcard.Host}: give the name of node {wildcard.Id}'s machine"
            : _roles.Length > 0 && _roles.Contains("controller") != voters.Exists(voter => voter.Id == broker.NodeId)
            ? $"must include node.id={broker.NodeId} if, and only if, {QuorumConfigs.Roles} has controller"
            : null;
        if (problem is null)
            return voters;
        report.Refuse(given[QuorumConfigs.Voters], problem);
        return null;
    }

    private static string[] Items(IReadOnlyDictionary<string, GivenValue> given, string key) =>
        ConfigText.Items(given.GetValueOrDefault(key)?.Text ?? "");

    private static Voter? Parse(string entry) =>
        entry.Split('@') is [var id, var address]
        && int.TryParse(id, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
        && HostPort.Parse(address) is { Port: > 0 } at && !at.Host.Contains('/')
            ? new Voter(number, at.Host, at.Port)
            : null;
}
