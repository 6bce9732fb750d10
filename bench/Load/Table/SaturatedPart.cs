using Confluent.Kafka;
using Millrace.Admin;
using Millrace.Shared;

namespace Millrace.Load.Table;

/// <summary>
/// Counts wrong suspicions while busy threads saturate the cores. No node has a fault, and each leads a partition, so
/// every fencing and every reported stall raises a leader epoch. Both products run at the same time.
/// </summary>
internal static class SaturatedPart
{
    private const string Topic = "saturated";
    private const string Leaders = "changes of a leader", Controllers = "changes of the controller";
    private const int Minutes = 20;

    public static async Task RunAsync(Report report)
    {
        await using var ours = Clusters.Three(Clusters.Ours);
        await using var theirs = Plan.HasPeer ? Clusters.Three(Clusters.Kafka) : null;
        MillraceCluster[] clusters = theirs is null ? [ours] : [ours, theirs];
        foreach (var cluster in clusters)
            await StartAsync(cluster);
        var before = await Task.WhenAll(clusters.Select(EpochsAsync));
        using var end = new CancellationTokenSource(TimeSpan.FromMinutes(Minutes));
        for (var i = 0; i < Environment.ProcessorCount; i++)
            new Thread(() => Spin(end.Token)) { IsBackground = true }.Start();
        await Task.WhenAll(clusters.Select(cluster => WriteAsync(cluster, end.Token)));
        var after = await Task.WhenAll(clusters.Select(EpochsAsync));
        List<Results> results =
        [
            .. before.Zip(after, (first, last) => new Results(
                [new(Leaders, last.Leaders - first.Leaders), new(Controllers, last.Controller - first.Controller)])),
        ];
        foreach (var figure in new[] { Leaders, Controllers })
        {
            var workload = $"{Minutes} minutes on saturated cores, {figure}";
            report.Add(Row.Of(workload, results, figure) with { ValueAtMost = 0 });
        }
    }

    private static async Task StartAsync(MillraceCluster cluster)
    {
        await cluster.StartAll();
        using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = cluster.Bootstrap })
            .SetLogHandler((_, _) => { }).Build();
        await admin.CreateTopicsAsync(
        [
            new()
            {
                Name = Topic,
                NumPartitions = 3,
                ReplicasAssignments = new() { [0] = [1, 2, 3], [1] = [2, 3, 1], [2] = [3, 1, 2] },
            },
        ]);
        await Poll.Until(
            () => admin.GetMetadata(Topic, Patience.Limit).Topics[0].Partitions.Count == 3, () => cluster.Errors);
    }

    private static void Spin(CancellationToken end)
    {
        while (!end.IsCancellationRequested)
            Thread.SpinWait(1000);
    }

    /// <summary>Writes to each partition ten times a second, so that every node keeps flushing.</summary>
    private static async Task WriteAsync(MillraceCluster cluster, CancellationToken end)
    {
        var config = new ProducerConfig { BootstrapServers = cluster.Bootstrap, EnableIdempotence = true };
        using var producer = new ProducerBuilder<Null, byte[]>(config).SetLogHandler((_, _) => { }).Build();
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        var message = new Message<Null, byte[]> { Value = new byte[1000] };
        var cancellation = TestContext.Current.CancellationToken;
        for (long offset = 0; !end.IsCancellationRequested && await pace.WaitForNextTickAsync(cancellation); offset++)
        {
            var written = await Task.WhenAll(Enumerable.Range(0, 3)
                .Select(index => producer.ProduceAsync(new TopicPartition(Topic, index), message, cancellation)));
            Assert.All(written, result => Assert.Equal(offset, result.Offset.Value));
        }
    }

    private static async Task<Epochs> EpochsAsync(MillraceCluster cluster)
    {
        var cancellation = TestContext.Current.CancellationToken;
        using var admin = new KafkaCluster(cluster.Bootstrap);
        var topic = await admin.Topics.DescribeAsync(Topic, cancellation);
        var quorum = (await admin.Replication.StatusAsync(cancellation)).Quorum;
        Assert.NotNull(quorum);
        return new Epochs(topic.Partitions.Sum(partition => partition.LeaderEpoch), quorum.Epoch);
    }

    private sealed record Epochs(int Leaders, int Controller);
}
