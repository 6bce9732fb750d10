using Millrace.Shared;

namespace Millrace.Integration.Cluster;

/// <summary>The timeouts are longer than any test, so only the signs of a crash can explain a failover.</summary>
public sealed class CrashTests
{
    private static readonly string[] EndlessTimeouts =
    [
        "broker.session.timeout.ms=600000", "controller.quorum.fetch.timeout.ms=600000",
        "replica.lag.time.max.ms=600000",
    ];

    [Fact]
    public async Task AKilledLeaderAndAKilledControllerAreReplacedWithoutATimeout()
    {
        await using var cluster = new MillraceCluster(EndlessTimeouts);
        var broker = cluster.AddBroker(4);
        await cluster.StartAll();
        await NumberedLoad.CreateTopic(cluster.Bootstrap, "numbers", [1, 2, 3], [2, 3, 1], [3, 1, 2]);
        await NumberedLoad.CreateTopic(cluster.Bootstrap, "wide", [4, 1, 2, 3]);
        using var load = new NumberedLoad(cluster.Bootstrap, "numbers", 3);
        using var wide = new NumberedLoad(cluster.Bootstrap, "wide", 1);
        await wide.Advance();

        await broker.Kill();
        await wide.Advance();
        var controller = cluster.Controller;
        Assert.Contains("Broker 4 counts as crashed", controller.AllErrors, StringComparison.Ordinal);

        await controller.Kill();
        await load.Advance();
        Assert.Contains(
            $"The active controller {controller.Id} counts as crashed", cluster.Controller.AllErrors,
            StringComparison.Ordinal);

        await load.Stop();
        await wide.Stop();
        load.AssertAllAreIn(cluster.Bootstrap);
        wide.AssertAllAreIn(cluster.Bootstrap);
    }
}
