using System.Globalization;
using Confluent.Kafka;
using Millrace.Bench.Compare;
using Millrace.Integration.Faults;
using Millrace.Shared;

namespace Millrace.Load.Table;

/// <summary>
/// Measures the longest wait of Kafka's Java producer after kill -9 of a node, or a hang of its disk. The node is one
/// of three with default settings; it leads one of the producer's partitions, and follows the other two. The
/// active controller's etcd member is made etcd's leader, which is the worst case.
/// </summary>
internal static class FailoverPart
{
    private const string Seconds = "s";
    private const int LimitSeconds = 40;

    private static readonly Fault[] Faults =
    [
        new("kill -9 of a broker", IsOfController: false, IsHang: false, GoalSeconds: 1),
        new("kill -9 of the active controller", IsOfController: true, IsHang: false, GoalSeconds: 1),
        new("a broker's disk hangs", IsOfController: false, IsHang: true, GoalSeconds: 6),
        new("the active controller's disk hangs", IsOfController: true, IsHang: true, GoalSeconds: 6),
    ];

    public static async Task RunAsync(Report report)
    {
        await using var java = ChildProcess.Start(
            "env", "JVM=", Peers.Program("java-run"), Checkout.File("bench", "Load", "Table", "Waits.java"));
        List<List<Results>> products = [];
        foreach (var product in Clusters.Products)
        {
            await using var cluster = Clusters.Three(product);
            await cluster.StartAll();
            products.Add(report.Alternate(Faults, fault => Report.Wait(() => MeasureAsync(cluster, java, fault))));
        }

        foreach (var (index, fault) in Faults.Index())
        {
            var results = products.ConvertAll(product => product[index]);
            report.Add(Row.Of($"Failover after {fault.Name}, s", results, Seconds) with
            {
                ValueAtMost = fault.GoalSeconds,
            });
            report.Note($"The longest failover after {fault.Name} took {results[0][Seconds].Max:0.0} s.");
        }
    }

    private static async Task<Figure[]> MeasureAsync(MillraceCluster cluster, ChildProcess java, Fault fault)
    {
        var controller = await cluster.ControllerAsync();
        var victim = cluster.Nodes.First(node => (node == controller) == fault.IsOfController);
        if (victim.PeerCommand is null)
            await cluster.LeadEtcdAsync(controller);
        var topic = $"failover-{Guid.NewGuid():N}";
        using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = cluster.Bootstrap })
            .SetLogHandler((_, _) => { }).Build();
        await admin.CreateTopicsAsync(
        [
            new()
            {
                Name = topic,
                NumPartitions = 3,
                ReplicasAssignments = new() { [0] = [1, 2, 3], [1] = [2, 3, 1], [2] = [3, 1, 2] },

                // Kafka's producers meet a flush only with this setting.
                Configs = fault.IsHang && victim.PeerCommand is not null ? new() { ["flush.messages"] = "1" } : [],
            },
        ]);
        await java.Input.WriteLineAsync($"{cluster.Bootstrap} {topic} {LimitSeconds * 1000}");
        Assert.True(await java.Output.ReadLineAsync() == "ready", java.Errors);
        await Task.Delay(TimeSpan.FromSeconds(1 + Random.Shared.NextDouble())); // The heartbeats' phase varies.
        string? longestMs;
        await using (fault.IsHang ? await Strace.HangDisk(victim) : null)
        {
            if (!fault.IsHang)
                await victim.Kill();
            await java.Input.WriteLineAsync();
            longestMs = await java.Output.ReadLineAsync();
        }

        Assert.True(longestMs is not null, java.Errors);
        await cluster.StartAll();
        await Poll.Until(
            () => admin.GetMetadata(topic, Patience.Limit).Topics[0].Partitions
                .Count(partition => partition.InSyncReplicas.Length == 3) == 3,
            () => cluster.Errors);
        return [new(Seconds, double.Parse(longestMs, CultureInfo.InvariantCulture) / 1000)];
    }

    private sealed record Fault(string Name, bool IsOfController, bool IsHang, double GoalSeconds);
}
