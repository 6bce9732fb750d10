using System.Text.Json.Nodes;
using Millrace.Integration.Commands;
using Millrace.Shared;

namespace Millrace.Integration.Cluster;

/// <summary><c>millrace cluster</c> and <c>doctor</c> against real nodes, while a producer writes.</summary>
public sealed class OperationTests
{
    private const StringComparison Ordinal = StringComparison.Ordinal;

    [Fact]
    public async Task ANodeIsAddedDrainedAndDecommissioned()
    {
        await using var cluster = await MillraceCluster.Start();
        await Run(cluster, 0, "topic", "create", "t", "-p", "4");
        using var load = new NumberedLoad(cluster.Bootstrap, "t", 4);
        await load.Advance();
        Assert.Contains("voter", await Run(cluster, 1, "cluster", "decommission", "3"), Ordinal);
        Assert.Contains("no broker 4", await Run(cluster, 5, "cluster", "drain", "4"), Ordinal);

        await cluster.AddBroker(4).Start();
        await Run(cluster, 0, "cluster", "rebalance", "--dry-run");
        Assert.Equal([4, 4, 4, 0], await OfNodes(cluster, "replicas"));
        await Run(cluster, 0, "cluster", "rebalance", "--throttle", "50000000");
        Assert.Equal([3, 3, 3, 3], await OfNodes(cluster, "in_sync"));
        Assert.Equal([1, 1, 1, 1], await OfNodes(cluster, "leaders"));
        Assert.DoesNotContain("0:", await Run(cluster, 0, "config", "get", "topic/t"), Ordinal);

        await Run(cluster, 0, "cluster", "drain", "1", "--leaders-only");
        Assert.Equal(0, (await OfNodes(cluster, "leaders"))[0]);
        await Run(cluster, 0, "cluster", "decommission", "4");
        Assert.Equal([4, 4, 4], await OfNodes(cluster, "in_sync"));
        using (var deadline = ChildProcess.Deadline())
            await cluster[4].Process.Exit(deadline.Token);
        Assert.False(await cluster[4].TryStart());
        Assert.Contains("delete the file 'decommissioned'", cluster[4].Process.Errors, Ordinal);
        await load.Advance();
        await load.Stop();
        load.AssertAllAreIn(cluster.Bootstrap);

        Assert.Equal(0, await cluster[3].Terminate());
        Assert.Matches(@"degraded\. (\d+) partitions: 0 offline, 0 under min ISR, \1 under-replicated",
            await Run(cluster, 1, "cluster", "status"));
        Assert.Contains("broker_down", await Run(cluster, 1, "doctor", "-o", "json"), Ordinal);
        await cluster[2].Kill();
        var found = ""; // an active controller takes a moment to notice that it has lost its majority
        await Poll.Until(
            async () => (found = await Run(cluster, 1, "doctor", "-o", "json")).Contains("quorum_unavailable", Ordinal),
            () => found);
    }

    private static async Task<List<int>> OfNodes(MillraceCluster cluster, string figure) =>
    [
        .. JsonNode.Parse(await Run(cluster, 0, "cluster", "status", "--wait", "100", "-o", "json"))!["nodes"]!
            .AsArray().Select(node => (int)node![figure]!),
    ];

    /// <summary>Returns a command's output and errors.</summary>
    private static async Task<string> Run(MillraceCluster cluster, int exitCode, params string[] arguments)
    {
        await using var command = InProcess.Start([.. arguments, "--bootstrap", cluster[1].Bootstrap]);
        using var deadline = ChildProcess.Deadline();
        var output = await command.Output.ReadToEndAsync(deadline.Token);
        var code = await command.Exit(deadline.Token);
        Assert.True(code == exitCode,
            $"{string.Join(' ', arguments)}: {code}\n{output}{command.Errors}{cluster.Errors}");
        return output + command.Errors;
    }
}
