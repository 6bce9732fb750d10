using System.Diagnostics;
using Millrace.Bench.Compare;
using Millrace.Bench.Measurements;
using Millrace.Shared;

namespace Millrace.Load.Table;

/// <summary>Measures what many nearly empty partitions cost. Each measurement has new nodes, which run alone.</summary>
internal static class ManyPartitionsPart
{
    private const string First = "first", Second = "second";
    private const string Failover = "failover", Rejoin = "rejoin", RejoinCpu = "rejoin's CPU";
    private const string QuietAck = "ms to acknowledge", RejoinAck = "ms to acknowledge meanwhile";
    private const string Start = "start", Stop = "stop", IdleCpu = "idle", Memory = "memory";

    /// <summary>It covers the checkpoint that Millrace writes 10 s after an append.</summary>
    private static readonly TimeSpan Aftermath = TimeSpan.FromSeconds(13);

    private static readonly string Many = FormattableString.Invariant($"{Plan.Partitions:N0}");

    /// <summary>The CPU time of one record in each partition, compared with a tenth of the partitions.</summary>
    public static Task RecordsAsync(Report report)
    {
        foreach (var product in Clusters.Products)
        {
            var results = report.Alternate(
                [Plan.Partitions, Plan.Partitions / 10], count => Report.Wait(() => WriteTwiceAsync(product, count)));
            foreach (var record in new[] { First, Second })
            {
                var workload = $"{product}: a {record} record in each of {Many} partitions beside a tenth, CPU s";
                report.Add(Row.Of(workload, results, record) with { AtMost = 12 });
            }
        }

        return Task.CompletedTask;
    }

    /// <summary>A node of three is killed, and started again once it has left every ISR.</summary>
    public static Task RejoinAsync(Report report)
    {
        var results = report.Alternate(Clusters.Products, product => Report.Wait(() => KillAndStartAsync(product)));
        var title = $"A killed node with {Many} idle replicas";
        report.Add(Row.Of($"{title} has left every ISR, s", results, Failover));
        report.Add(Row.Of($"{title} is in sync after its start, s", results, Rejoin) with { ValueAtMost = 10 });
        report.Add(Row.Of($"{title} rejoins, CPU s of all nodes", results, RejoinCpu));
        report.Add(Row.Of($"{title} rejoins, another topic's acknowledgement, p50, ms", results, RejoinAck));
        report.Add(Row.Of($"Acknowledgement beside {Many} idle partitions, p50, ms", results, QuietAck));
        return Task.CompletedTask;
    }

    /// <summary>A single node is stopped and started. Kafka may fail, since it keeps every log's file open.</summary>
    public static Task RestartAsync(Report report)
    {
        var results = report.Alternate(Clusters.Products, product => Report.Wait(() => StopAndStartAsync(product)));
        var title = $"One node with {Many} partitions";
        report.Add(Row.Of($"{title}, clean shutdown, s", results, Stop) with { AtMost = 1 });
        report.Add(Row.Of($"{title}, start until all are served, s", results, Start) with { AtMost = 1 });
        report.Add(Row.Of($"{title}, idle, % of a core", results, IdleCpu) with { AtMost = 1 });
        report.Add(Row.Of($"{title}, resident MB", results, Memory) with { AtMost = 1 });
        return Task.CompletedTask;
    }

    private static async Task<Figure[]> WriteTwiceAsync(string product, int count)
    {
        await using var cluster = Clusters.One(product);
        await cluster.StartAll();
        using var topics = new ManyTopics(cluster, count);
        await topics.CreateAsync();
        return [new(First, await CpuOfWriteAsync()), new(Second, await CpuOfWriteAsync())];

        async Task<double> CpuOfWriteAsync()
        {
            var before = cluster.CpuSeconds();
            await topics.WriteAsync();
            await Task.Delay(Aftermath);
            return cluster.CpuSeconds() - before;
        }
    }

    private static async Task<Figure[]> KillAndStartAsync(string product)
    {
        await using var cluster = Clusters.Three(product);
        await cluster.StartAll();
        using var topics = await FillAsync(cluster);
        var witness = await cluster.ControllerAsync();
        var victim = cluster.Nodes.First(node => node != witness);
        await topics.AwaitIsrAsync(witness, 3);
        using var writer = await LoneWriter.StartAsync(cluster, witness);
        var quietAck = await writer.MedianMsAsync(Task.Delay(Plan.Duration));
        var failover = await TimeAsync(async () =>
        {
            await victim.Kill();
            await topics.AwaitIsrAsync(witness, 2);
        });
        await topics.AwaitEndsAsync();
        var before = cluster.CpuSeconds();
        var rejoin = TimeAsync(() => Task.WhenAll(victim.Start(), topics.AwaitIsrAsync(witness, 3)));
        var rejoinAck = await writer.MedianMsAsync(rejoin);
        return
        [
            new(Failover, failover), new(Rejoin, await rejoin), new(RejoinCpu, cluster.CpuSeconds() - before),
            new(QuietAck, quietAck), new(RejoinAck, rejoinAck),
        ];
    }

    private static async Task<Figure[]> StopAndStartAsync(string product)
    {
        await using var cluster = Clusters.One(product);
        await cluster.StartAll();
        using var topics = await FillAsync(cluster);
        var stop = await TimeAsync(cluster[1].Terminate);
        var start = await TimeAsync(async () =>
        {
            await cluster.StartAll();
            await topics.AwaitEndsAsync();
        });
        await Task.Delay(Aftermath);
        var before = cluster.CpuSeconds();
        await Task.Delay(Aftermath);
        return
        [
            new(Stop, stop), new(Start, start),
            new(IdleCpu, 100 * (cluster.CpuSeconds() - before) / Aftermath.TotalSeconds),
            new(Memory, cluster.Pids().Sum(pid => ProcessUsage.Of(pid)?.RssBytes ?? 0) / 1e6),
        ];
    }

    /// <summary>Gives each partition one record, and waits until the nodes are idle.</summary>
    private static async Task<ManyTopics> FillAsync(MillraceCluster cluster)
    {
        var topics = new ManyTopics(cluster, Plan.Partitions);
        await topics.CreateAsync();
        await topics.WriteAsync();
        topics.Dispose(); // Its producer would keep requesting metadata.
        await Task.Delay(Aftermath);
        return topics;
    }

    private static async Task<double> TimeAsync(Func<Task> work)
    {
        var watch = Stopwatch.StartNew();
        await work();
        return watch.Elapsed.TotalSeconds;
    }
}
