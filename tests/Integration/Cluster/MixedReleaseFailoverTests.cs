using Millrace.Integration.Commands;
using Millrace.Integration.Faults;
using Millrace.Shared;

namespace Millrace.Integration.Cluster;

/// <summary>Crashes and stalls in the middle of a rolling upgrade from the release in MILLRACE_RELEASE.</summary>
public sealed class MixedReleaseFailoverTests
{
    [Fact(Explicit = true)]
    public async Task ANewControllerNoticesTheCrashOfAnEarlierBroker()
    {
        await using var cluster = new MillraceCluster(
            "broker.session.timeout.ms=600000", "replica.lag.time.max.ms=600000");
        var broker = cluster.AddBroker(4);
        broker.Program = MillraceServer.RequireRelease();
        await cluster.StartAll();
        await NumberedLoad.CreateTopic(cluster.Bootstrap, "numbers", [4, 1, 2], [1, 4, 2]);
        using var load = new NumberedLoad(cluster.Bootstrap, "numbers", 2);
        await load.Advance();

        await broker.Kill();
        await load.Advance();

        await load.Stop();
        load.AssertAllAreIn(cluster.Bootstrap);
    }

    [Fact(Explicit = true)]
    public async Task AnEarlierControllerFencesANewBrokerThatCannotFollowTheMetadata()
    {
        await using var cluster = new MillraceCluster(
            "broker.session.timeout.ms=600000", "replica.lag.time.max.ms=8000");
        cluster.Nodes.ForEach(node => node.Program = MillraceServer.RequireRelease());
        var broker = cluster.AddBroker(4);
        await cluster.StartAll();
        await NumberedLoad.CreateTopic(cluster.Bootstrap, "numbers", [4, 1, 2], [1, 4, 2]);
        using var load = new NumberedLoad(cluster.Bootstrap, "numbers", 2);
        await load.Advance();

        // The change that the broker cannot store is its removal from the ISR of the partition that it follows.
        await using (await Strace.HangDisk(broker))
        {
            await Poll.Until(
                () => cluster.Errors.Contains("Broker 4 is fenced", StringComparison.Ordinal), () => cluster.Errors);
            await load.Advance();
        }

        await new CommandLine(cluster[1].Bootstrap).Run("cluster status --wait 120");
        await load.Stop();
        load.AssertAllAreIn(cluster.Bootstrap);
    }
}
