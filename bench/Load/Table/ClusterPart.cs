using Millrace.Base.Config;
using Millrace.Bench.Compare;
using Millrace.Bench.Measurements;
using Millrace.Bench.Wire;
using Millrace.Client;
using Millrace.Client.Connections;
using Millrace.Shared;

namespace Millrace.Load.Table;

/// <summary>
/// Measures three nodes as production runs them: TLS and SCRAM for clients, mutual TLS between the nodes, and ACLs.
/// Millrace and Kafka get the same listeners, certificates and rights.
/// </summary>
internal static class ClusterPart
{
    private const string User = "bench";
    private const int Partitions = 6;

    /// <summary>Kafka serves one request of a connection at a time, so it sustains few replicated requests.</summary>
    private const int RecordsPerSecond = 100;

    private static readonly string[] Settings =
    [
        "ssl.keystore.type=PEM", "ssl.truststore.type=PEM", "sasl.enabled.mechanisms=SCRAM-SHA-512",
        "listener.name.clients.scram-sha-512.sasl.jaas.config="
            + "org.apache.kafka.common.security.scram.ScramLoginModule required;",
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        $"super.users={TestCertificates.NodePrincipal}", "min.insync.replicas=2",
        "num.network.threads=3", "num.io.threads=8", // These are Kafka's defaults, which its launcher may lower.
    ];

    public static async Task RunAsync(Report report)
    {
        using var certificates = new TestCertificates();
        await using var millrace = SecuredNodes.Three(certificates, "SASL_SSL", Settings);
        await using var kafka = SecuredNodes.Three(certificates, "SASL_SSL", Settings);
        await Task.WhenAll(millrace.StartAll(), Plan.HasPeer ? kafka.AsKafka().StartAll() : Task.CompletedTask);
        using var ours = await LogInAsync("three Millrace nodes", millrace, certificates);
        using var theirs = Plan.HasPeer ? await LogInAsync("three Kafka nodes", kafka, certificates) : null;
        Measure(report, theirs is null ? [ours] : [ours, theirs]);
    }

    private static void Measure(Report report, Side[] sides)
    {
        const string title = "Three replicas, acks=all, TLS and SCRAM";
        var load = Side.Load(Side.Small, Partitions, Side.All);
        foreach (var side in sides)
        {
            report.WarmUp($"{side}", side.Pids, 3 * Plan.WarmUp, () =>
            {
                side.Produce(load with { Duration = TimeSpan.FromSeconds(5) }, Partitions);
                side.EndToEnd(RecordsPerSecond, TimeSpan.FromSeconds(1));
            });
        }

        var produced = report.Alternate(sides, side => side.Produce(load, Partitions));
        report.Add(Row.Throughput(title, produced) with { AtLeast = 1.5 });
        report.Add(Row.Of($"{title}, CPU s/GB of all nodes", produced, Results.Cpu) with { AtMost = 0.4 });
        var latency = report.Alternate(sides, side => side.EndToEnd(RecordsPerSecond, 2 * Plan.Duration));
        report.AddLatency($"{title}, end to end at {RecordsPerSecond} records/s", latency, p99AtMost: 0.5);
        var memory = sides.Select(side => Spread.Of([side.Pids.Sum(pid => ProcessUsage.Of(pid)!.RssBytes) / 3e6]));
        report.Add(new Row("Resident memory per node after that, MB", memory.First(), memory.ElementAtOrDefault(1)));
    }

    /// <summary>Creates the user and its ACL as a node, and waits until every node lets it log in.</summary>
    private static async Task<Side> LogInAsync(string name, MillraceCluster cluster, TestCertificates certificates)
    {
        string[] asNode =
        [
            "--bootstrap", cluster[1].Settings["advertised.listeners"].Split("BROKERS://")[1],
            "-X", "security.protocol=SSL", .. certificates.ServerSettings.SelectMany(line => new[] { "-X", line }),
        ];
        await ChildProcess.Run("", MillraceServer.Program,
            ["acl", "create", "--allow", $"User:{User}", "--operation", "all", "--topic", "*", .. asNode]);
        await ChildProcess.Run(TestCertificates.Password, MillraceServer.Program, ["user", "set", User, .. asNode]);
        var properties = certificates.ClientProperties(protocol: "SASL_SSL");
        properties["sasl.mechanism"] = "SCRAM-SHA-512";
        properties["sasl.username"] = User;
        properties["sasl.password"] = TestCertificates.Password;
        var endpoint = Cluster.Endpoint(
            new HostPort("127.0.0.1", cluster[1].Port), new ClientSettings(cluster.Bootstrap, properties));
        var refusal = "";
        await Poll.Until(() => cluster.Nodes.TrueForAll(LogsIn), () => refusal);
        return new Side(name, endpoint, cluster.Pids(), replicas: 3);

        bool LogsIn(ClusterNode node)
        {
            try
            {
                BrokerConnection.Open(endpoint.At("127.0.0.1", node.Port)).Dispose();
                return true;
            }
            catch (ClusterException refused)
            {
                refusal = refused.Message;
                return false;
            }
        }
    }
}
