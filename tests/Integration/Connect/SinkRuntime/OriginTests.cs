using Millrace.Connect.Runtime;
using static Millrace.Integration.Connect.SinkRuntime.SinkRig;

namespace Millrace.Integration.Connect.SinkRuntime;

/// <summary>A target has the offsets of another cluster or of another connector.</summary>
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
    public async Task ARenamedConnectorStopsUntilItIsResetAndOneForAnotherTableRuns()
    {
        await using var rig = await StartAsync(target: new MemorySink { KeepsOffsets = false });
        await rig.ProduceAsync(Rows(0, 3));
        await rig.PutAsync("consumer.override.group.id=connect-former");
        await rig.WrittenAsync(3);

        await rig.PutAsync("consumer.override.group.id=connect-second", "transforms=to",
            "transforms.to.type=RegexRouter", "transforms.to.regex=.*", "transforms.to.replacement=archive");
        await rig.WrittenAsync(6);

        await rig.PutAsync("consumer.override.auto.offset.reset=latest");
        Assert.Contains("connector former has written topic orders to orders", await rig.FailureAsync(),
            StringComparison.Ordinal);
        await rig.PutAsync();
        await rig.Worker.TargetAsync(Name, TargetState.Stopped);
        await rig.Worker.AlterOffsetsAsync(Name, null);
        Assert.Equal(6, rig.Target.Written.Count);
        await rig.Worker.TargetAsync(Name, TargetState.Started);
        await rig.WrittenAsync(9);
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
