using System.Text.Json.Nodes;
using Confluent.Kafka;
using Millrace.Admin;
using Millrace.Integration.Commands;
using Millrace.Shared;

namespace Millrace.Integration.Cluster;

/// <summary>Moves of replicas among four real nodes in three racks.</summary>
public sealed class MoveTests
{
    private const StringComparison Ordinal = StringComparison.Ordinal;
    private const int Partitions = 12;
    private const string Warning = "The loss of rack a would stop acks=all writes to";

    [Fact]
    public async Task DrainingARackMovesAFewPartitionsAtATimeAndNamesTheRisk()
    {
        await using var cluster = new MillraceCluster();
        cluster.AddBroker(4);
        foreach (var (node, rack) in cluster.Nodes.Zip("aabc"))
            node.Settings["broker.rack"] = $"{rack}";
        await cluster.StartAll();
        await Run(cluster, "cluster", "status", "--wait", "100");
        await Run(cluster, "topic", "create", "t", "-p", $"{Partitions}");
        await Fill(cluster);
        Assert.DoesNotContain("rack a", await Run(cluster, "cluster", "status", "--wait", "100"), Ordinal);

        var planned = await Run(cluster, "cluster", "drain", "4", "--dry-run");
        Assert.Contains("partitions will be in fewer racks", planned, Ordinal);
        Assert.Contains(Warning, planned, Ordinal);
        var drain = Run(cluster, "cluster", "drain", "4", "--max-moves", "2");
        Assert.InRange(await MostAtOnce(cluster, drain), 0, 2);
        Assert.Contains("leads 0 partitions and has 0 replicas", await drain, Ordinal);
        Assert.Contains(Warning, await drain, Ordinal);

        Assert.Contains(Warning, await Run(cluster, "cluster", "status", "--wait", "100"), Ordinal);
        Assert.Contains(Warning, await Run(cluster, "doctor"), Ordinal);
        var status = JsonNode.Parse(await Run(cluster, "cluster", "status", "--wait", "100", "-o", "json"))!;
        var stopped = Assert.Single(status["rack_risks"]!.AsArray())!["partitions"]!.AsArray();
        Assert.Equal(Partitions, stopped.Count(partition => (string?)partition!["topic"] == "t"));

        Assert.DoesNotContain("rack a", await Run(cluster, "cluster", "rebalance"), Ordinal);
        Assert.DoesNotContain("rack a", await Run(cluster, "cluster", "status", "--wait", "100"), Ordinal);
    }

    private static async Task Fill(MillraceCluster cluster)
    {
        using var producer =
            new ProducerBuilder<Null, byte[]>(new ProducerConfig { BootstrapServers = cluster.Bootstrap }).Build();
        await Task.WhenAll(Enumerable.Range(0, Partitions).Select(
            index => producer.ProduceAsync(new TopicPartition("t", index), new() { Value = new byte[500_000] })));
    }

    private static async Task<int> MostAtOnce(MillraceCluster cluster, Task command)
    {
        using var client = new KafkaCluster(cluster.Bootstrap);
        var most = 0;
        while (!command.IsCompleted)
        {
            var status = await client.Replication.StatusAsync(TestContext.Current.CancellationToken);
            most = Math.Max(most, status.Reassigning.Count());
        }

        return most;
    }

    /// <summary>Returns the output and errors of a command that must succeed.</summary>
    private static async Task<string> Run(MillraceCluster cluster, params string[] arguments)
    {
        await using var command = InProcess.Start([.. arguments, "--bootstrap", cluster[1].Bootstrap]);
        using var deadline = ChildProcess.Deadline();
        var output = await command.Output.ReadToEndAsync(deadline.Token);
        var code = await command.Exit(deadline.Token);
        Assert.True(code == 0, $"{string.Join(' ', arguments)}: {code}\n{output}{command.Errors}{cluster.Errors}");
        return output + command.Errors;
    }
}
