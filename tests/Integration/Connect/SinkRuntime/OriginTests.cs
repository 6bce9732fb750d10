using Millrace.Connect.Runtime;
using static Millrace.Integration.Connect.SinkRuntime.SinkRig;

namespace Millrace.Integration.Connect.SinkRuntime;

/// <summary>Two clusters have a connector of one name, which writes to one target.</summary>
public sealed class OriginTests
{
    [Theory]
    [InlineData(true, "of another cluster")]
    [InlineData(false, "has never read that topic in this cluster")]
    public async Task TheSecondClusterStopsAndTheFirstContinues(bool hasOrigin, string problem)
    {
        var target = new MemorySink { KeepsOrigins = hasOrigin };
        await using var first = await StartAsync(target: target);
        await using var second = await StartAsync(target: target);
        await first.ProduceAsync(Rows(0, 3));
        await second.ProduceAsync(Rows(100, 9));
        await first.PutAsync();
        await first.WrittenAsync(3);
        await first.Worker.TargetAsync(Name, TargetState.Stopped);
        target.KeepsOrigins = true;

        await second.PutAsync();

        await second.UntilAsync(() => second.Report.State == "FAILED" || target.Written.Count > 3);
        Assert.Contains(problem, second.Report.Trace, StringComparison.Ordinal);
        Assert.Contains("give this one another name", second.Report.Trace, StringComparison.Ordinal);
        await first.ProduceAsync(Rows(3, 2));
        await first.Worker.TargetAsync(Name, TargetState.Started);
        await first.WrittenAsync(5);
        Assert.Equal([0, 1, 2, 3, 4], target.Written.Select(record => record.Row!["n"].AsInt64));
    }

    [Fact]
    public async Task VersionsWithoutAnOriginStopANewConnectorUntilItsEpochIsHigher()
    {
        var target = new MemorySink { IsVersioned = true, OldVersions = { [new("orders", 0)] = 2 } };
        await using var rig = await StartAsync(target: target);
        await rig.ProduceAsync(Rows(0, 5));

        await rig.PutAsync();

        await rig.UntilAsync(() => rig.Report.State == "FAILED" || target.Written.Count > 0);
        Assert.Contains("has never read that topic", rig.Report.Trace, StringComparison.Ordinal);
        await rig.PutAsync("version.epoch=1");
        await rig.WrittenAsync(5);
    }
}
