using System.Globalization;
using System.Text.RegularExpressions;
using Confluent.Kafka;
using Millrace.Shared;

namespace Millrace.Integration.Cluster;

/// <summary>Replicas in real processes, as an unmodified client uses them.</summary>
public sealed class ReplicationTests
{
    private const string Topic = "t";

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task AConsumerReadsFromItsRackAndTheDamageThatItMeetsThereIsRepaired()
    {
        await using var cluster = new MillraceCluster(
            "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector");
        cluster.Nodes.ForEach(node => node.Settings["broker.rack"] = $"rack{node.Id}");
        await cluster.StartAll();
        using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = cluster.Bootstrap })
            .SetLogHandler((_, _) => { }).Build();
        await admin.CreateTopicsAsync(
            [new() { Name = Topic, NumPartitions = 1, ReplicasAssignments = new() { [0] = [1, 2, 3] } }]);
        string[] values = ["first", "second", "third"];
        await Produce(cluster[1].Bootstrap, values);
        Assert.Equal(0, await cluster[3].Terminate());
        var segment = Path.Combine(cluster[3].Data, $"{Topic}-0", "00000000000000000000.log");
        var whole = await File.ReadAllBytesAsync(segment, Cancellation);
        byte[] damaged = [.. whole];
        damaged[whole.AsSpan().IndexOf("second"u8)] ^= 1;
        await File.WriteAllBytesAsync(segment, damaged, Cancellation);
        await cluster[3].Start();
        await Poll.Until(
            async () => await Metric(cluster[1], "kafka_topic_partition_in_sync_replica") == 3
                && await Metric(cluster[3], "kafka_topic_partition_in_sync_replica") == 3,
            () => cluster.Errors);

        Assert.Equal(values, Consume(cluster[1].Bootstrap, "rack3", values.Length));

        await Poll.Until(
            () => cluster[3].AllErrors.Contains("offsets 1 to 1 were repaired", StringComparison.Ordinal),
            () => cluster.Errors);
        Assert.Equal(whole, await File.ReadAllBytesAsync(segment, Cancellation));
        Assert.InRange(await Metric(cluster[3], "kafka_server_brokertopicmetrics_bytesout_total"), 1, whole.Length);
        Assert.Equal(1, await Metric(cluster[1], "kafka_server_replicamanager_isrshrinks_total"));
        Assert.Equal(1, await Metric(cluster[1], "kafka_server_replicamanager_isrexpands_total"));
        Assert.Equal(0, await Metric(cluster[1], "kafka_server_replicamanager_underreplicatedpartitions"));
    }

    [Fact]
    public async Task TheScrubRepairsTheFileOfAFollowerThatNoClientReads()
    {
        await using var cluster = new MillraceCluster("log.scrub.interval.ms=1000");
        await cluster.StartAll();
        using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = cluster.Bootstrap })
            .SetLogHandler((_, _) => { }).Build();
        await admin.CreateTopicsAsync(
            [new() { Name = Topic, NumPartitions = 1, ReplicasAssignments = new() { [0] = [1, 2, 3] } }]);
        await Produce(cluster[1].Bootstrap, [new string('x', 10_000), "second", "third"]);
        var segment = Path.Combine(cluster[3].Data, $"{Topic}-0", "00000000000000000000.log");
        int Position() => File.Exists(segment) ? File.ReadAllBytes(segment).AsSpan().IndexOf("second"u8) : -1;
        await Poll.Until(() => Position() >= 0, () => cluster.Errors);
        var position = Position();

        using (var file = File.OpenHandle(segment, FileMode.Open, FileAccess.Write, FileShare.ReadWrite))
            RandomAccess.Write(file, "S"u8, position);

        await Poll.Until(
            () => cluster[3].AllErrors.Contains("offsets 1 to 1 were repaired", StringComparison.Ordinal),
            () => cluster.Errors);
        Assert.Equal(position, Position());
    }

    private static async Task Produce(string bootstrap, string[] values)
    {
        using var producer = new ProducerBuilder<Null, string>(new ProducerConfig { BootstrapServers = bootstrap })
            .SetLogHandler((_, _) => { }).Build();
        foreach (var value in values)
            await producer.ProduceAsync(Topic, new() { Value = value }, Cancellation);
    }

    private static List<string> Consume(string bootstrap, string rack, int count)
    {
        using var consumer = new ConsumerBuilder<Ignore, string>(
            new ConsumerConfig
            {
                BootstrapServers = bootstrap,
                GroupId = "unused",
                EnableAutoCommit = false,
                ClientRack = rack,
            }).SetLogHandler((_, _) => { }).Build();
        consumer.Assign(new TopicPartitionOffset(Topic, 0, 0));
        using var deadline = ChildProcess.Deadline();
        return [.. Enumerable.Range(0, count).Select(_ => consumer.Consume(deadline.Token).Message.Value)];
    }

    /// <summary>The node's value of a metric, of the whole node or of the topic; -1 if it has none.</summary>
    private static async Task<long> Metric(ClusterNode node, string name)
    {
        using var http = new HttpClient();
        var text = await http.GetStringAsync($"http://{node.Http}/metrics", Cancellation);
        var line = Regex.Match(text, $$"""^{{name}}(\{topic="{{Topic}}".*\})? (\d+)$""", RegexOptions.Multiline);
        return line.Success ? long.Parse(line.Groups[2].Value, CultureInfo.InvariantCulture) : -1;
    }
}
