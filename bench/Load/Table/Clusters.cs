using System.Text.Json.Nodes;
using Millrace.Admin;
using Millrace.Bench.Measurements;
using Millrace.Shared;

namespace Millrace.Load.Table;

/// <summary>Runs the tests' cluster with either product, and measures its processes.</summary>
internal static class Clusters
{
    public const string Ours = "Millrace", Kafka = "Kafka";

    /// <summary>Kafka's defaults, which its launcher may lower.</summary>
    private static readonly string[] KafkaThreads = ["num.network.threads=3", "num.io.threads=8"];

    /// <summary>The sides of a comparison.</summary>
    public static string[] Products { get; } = Plan.HasPeer ? [Ours, Kafka] : [Ours];

    /// <summary>Prepares three voters with default settings.</summary>
    public static MillraceCluster Three(string product) =>
        product == Kafka ? new MillraceCluster().AsKafka() : new MillraceCluster();

    /// <summary>Prepares a single node with default settings.</summary>
    public static MillraceCluster One(string product)
    {
        var cluster = new MillraceCluster();
        cluster.Nodes.RemoveRange(1, 2);
        var settings = cluster[1].Settings;
        if (product == Kafka)
        {
            settings["controller.quorum.voters"] = cluster.Voters.Split(',')[0];
            settings["min.insync.replicas"] = "1";
            return cluster.AsKafka();
        }

        foreach (var name in new[] { "process.roles", "controller.quorum.voters", "controller.listener.names" })
            settings.Remove(name);
        settings["listeners"] = settings["advertised.listeners"];
        return cluster;
    }

    /// <summary>Makes the nodes start Kafka with their present settings.</summary>
    public static MillraceCluster AsKafka(this MillraceCluster cluster)
    {
        foreach (var node in cluster.Nodes)
        {
            node.Settings.Remove("log.dirs"); // The launcher formats any other folder again at each start.
            node.PeerCommand =
            [
                "env", $"JVM={Plan.KafkaJvm}", Peers.Program("kafka-cluster"), "node",
                Path.GetDirectoryName(node.Data)!, $"{node.Port - (2 * (node.Id - 1))}", $"{node.Id}", .. KafkaThreads,
                .. node.Settings.Select(it => $"{it.Key}={it.Value}"), .. Plan.KafkaSettings,
            ];
        }

        return cluster;
    }

    public static async Task<ClusterNode> ControllerAsync(this MillraceCluster cluster)
    {
        using var admin = new KafkaCluster(cluster.Bootstrap);
        return cluster[(await admin.Voters.ListAsync()).Single(voter => voter.Role == "leader").Id];
    }

    /// <summary>Makes a voter's etcd member the leader, so that a fault of the node also needs etcd's election.
    /// </summary>
    public static Task LeadEtcdAsync(this MillraceCluster cluster, ClusterNode voter) => Poll.Until(
        async () =>
        {
            var status = await CallEtcdAsync(voter, "status", "{}");
            var (own, leader) = ($"{status["header"]!["member_id"]}", $"{status["leader"]}");
            if (own == leader)
                return true;

            // Only the leader accepts this.
            foreach (var node in cluster.Nodes)
                await CallEtcdAsync(node, "transfer-leadership", $$"""{"targetID":"{{own}}"}""");
            return false;
        },
        () => cluster.Errors);

    /// <summary>The running nodes and their etcd members.</summary>
    public static List<int> Pids(this MillraceCluster cluster)
    {
        var nodes = cluster.Nodes.Where(node => node.IsRunning).Select(node => node.Process.Id).ToList();
        return [.. nodes, .. nodes.SelectMany(Demo.ProcessTree.ChildrenOf)];
    }

    public static double CpuSeconds(this MillraceCluster cluster) =>
        cluster.Pids().Sum(pid => ProcessUsage.Of(pid)?.CpuSeconds ?? 0);

    private static async Task<JsonNode> CallEtcdAsync(ClusterNode node, string call, string request) => JsonNode.Parse(
        await ChildProcess.Run(
            "", "env", "-C", Path.Combine(node.Data, "__cluster_metadata-0", "etcd"), "curl", "--silent",
            "--unix-socket", "client:0", "--data", request, $"http://localhost/v3/maintenance/{call}"))!;
}
