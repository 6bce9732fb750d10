using System.Diagnostics;
using Confluent.Kafka;
using Millrace.Bench.Compare;
using Millrace.Integration.Faults;
using Millrace.Shared;

namespace Millrace.Load.Table;

/// <summary>
/// Measures the time from kill -9 of a partition's leader, or from a hang of its disk, until a producer's next record
/// is acknowledged, on three nodes with default settings.
/// </summary>
internal static class FailoverPart
{
    private const string Seconds = "s";

    private static readonly Fault[] Faults =
    [
        new("kill -9 of a broker", IsOfController: false, IsHang: false, GoalSeconds: 1),
        new("kill -9 of the active controller", IsOfController: true, IsHang: false, GoalSeconds: 1),
        new("a broker's disk hangs", IsOfController: false, IsHang: true, GoalSeconds: 6),
        new("the active controller's disk hangs", IsOfController: true, IsHang: true, GoalSeconds: 6),
    ];

    public static async Task RunAsync(Report report)
    {
        await using var cluster = await MillraceCluster.Start();
        var results = report.Alternate(Faults, fault => Measure(cluster, fault).GetAwaiter().GetResult());
        foreach (var (fault, result) in Faults.Zip(results))
        {
            var workload = $"Failover after {fault.Name}, s";
            report.Add(new Row(workload, result[Seconds], null) { ValueAtMost = fault.GoalSeconds });
            report.Note($"The longest failover after {fault.Name} took {result[Seconds].Max:0.0} s.");
        }
    }

    private static async Task<Figure[]> Measure(MillraceCluster cluster, Fault fault)
    {
        var cancellation = TestContext.Current.CancellationToken;
        var victim = cluster.Nodes.First(node => (node == cluster.Controller) == fault.IsOfController);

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

        double seconds;
        await using (fault.IsHang ? await Strace.HangDisk(victim) : null)
        {
            var watch = Stopwatch.StartNew();
            if (!fault.IsHang)
                await victim.Kill();
            var after = await producer.ProduceAsync(topic, new() { Value = "after" }, cancellation);
            seconds = watch.Elapsed.TotalSeconds;
            Assert.Equal(1, after.Offset.Value);
        }

        await cluster.StartAll();
        await ChildProcess.Run(
            "", MillraceServer.Program, "cluster", "status", "--wait", "120", "--bootstrap", cluster.Bootstrap);
        return [new(Seconds, seconds)];
    }

    private sealed record Fault(string Name, bool IsOfController, bool IsHang, double GoalSeconds);
}
