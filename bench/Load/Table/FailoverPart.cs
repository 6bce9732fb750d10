using System.Diagnostics;
using Confluent.Kafka;
using Millrace.Bench.Compare;
using Millrace.Shared;

namespace Millrace.Load.Table;

/// <summary>
/// Measures the time from kill -9 of a partition's leader until a producer's next record is acknowledged, on three
/// nodes with default settings.
/// </summary>
internal static class FailoverPart
{
    private const string Seconds = "s";
    private const string Controller = "the active controller";
    private const double GoalSeconds = 5;

    public static async Task RunAsync(Report report)
    {
        await using var cluster = await MillraceCluster.Start();
        string[] roles = ["a broker", Controller];
        var results = report.Alternate(roles, role => Kill(cluster, role == Controller).GetAwaiter().GetResult());
        foreach (var (role, result) in roles.Zip(results))
        {
            var workload = $"Failover after kill -9 of {role}, s";
            report.Add(new Row(workload, result[Seconds], null) { ValueAtMost = GoalSeconds });
        }

        report.Note($"The longest failover took {results.Max(result => result[Seconds].Max):0.0} s.");
    }

    private static async Task<Figure[]> Kill(MillraceCluster cluster, bool isController)
    {
        var cancellation = TestContext.Current.CancellationToken;
        var victim = cluster.Nodes.First(
            node => isController ? node == cluster.Controller : node != cluster.Controller);

        // Short backoffs keep the client's own delays out of the figure.
        var config = new ProducerConfig
        {
            BootstrapServers = cluster.Bootstrap,
            EnableIdempotence = true,
            MessageTimeoutMs = 60_000,
            RetryBackoffMaxMs = 100,
            TopicMetadataRefreshIntervalMs = 100,
        };
        using var producer = new ProducerBuilder<Null, string>(config).SetLogHandler((_, _) => { }).Build();
        using var admin = new DependentAdminClientBuilder(producer.Handle).Build();
        var topic = $"failover-{Guid.NewGuid():N}";
        List<int> replicas = [.. cluster.Nodes.OrderBy(node => node != victim).Select(node => node.Id)];
        await admin.CreateTopicsAsync(
            [new() { Name = topic, NumPartitions = 1, ReplicasAssignments = new() { [0] = replicas } }]);
        await producer.ProduceAsync(topic, new() { Value = "before" }, cancellation);
        Assert.Equal(victim.Id, admin.GetMetadata(topic, TimeSpan.FromSeconds(30)).Topics[0].Partitions[0].Leader);

        var watch = Stopwatch.StartNew();
        await victim.Kill();
        var after = await producer.ProduceAsync(topic, new() { Value = "after" }, cancellation);
        var seconds = watch.Elapsed.TotalSeconds;

        Assert.Equal(1, after.Offset.Value);
        await victim.Start();
        return [new(Seconds, seconds)];
    }
}
