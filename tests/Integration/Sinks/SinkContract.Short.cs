using Millrace.Integration.Faults;

namespace Millrace.Integration.Sinks;

public abstract partial class SinkContract
{
    /// <summary>
    /// The steps that depend most on the target, for one whose whole contract is too slow for every run: unusual
    /// values, a killed worker and a replay.
    /// </summary>
    internal async Task KeepsTheShortContract()
    {
        servers.Require();
        await using var target = await StartTargetAsync();
        await using var scene = new SinkScene(servers.Bootstrap, target);
        var orders = await scene.CreateTopicAsync("orders", partitions: 2);
        var random = new Random(FaultRun.Seed);
        await scene.StartAsync();

        foreach (var text in HostileTexts.Where(target.TakesKey))
            orders.Upsert(orders.NewRow(text, text, text));
        Change(orders, random, 40);
        await CheckAsync(scene, "hostile names and values");

        await KillAsync(scene, orders, random, round: 0);
        await ReplayAsync(scene);
    }
}
