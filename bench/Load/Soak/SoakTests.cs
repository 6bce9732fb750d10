using System.Globalization;

namespace Millrace.Load.Soak;

/// <summary><c>./dev soak</c>: what a server costs must follow its job, and not its history.</summary>
public sealed class SoakTests
{
    private const double MaxGrowth = 1.15;

    /// <summary>Each figure is the mean of the cycles in this share of the run.</summary>
    private const double WindowShare = 0.1;

    private static readonly int Minutes = int.Parse(
        Environment.GetEnvironmentVariable("SOAK_MINUTES") ?? "90", CultureInfo.InvariantCulture);

    [Fact(Explicit = true)]
    public async Task NothingGrowsAfterTheFirstThird()
    {
        var cycle = SoakScene.RoundsPerCycle * SoakScene.RoundTime;
        var cycles = (int)(TimeSpan.FromMinutes(Minutes) / cycle);
        Assert.SkipWhen(cycles < 3, $"a soak needs at least {3 * cycle.TotalMinutes} minutes");
        await using var scene = await SoakScene.StartAsync();
        var rounds = new List<RoundCost>();
        for (var round = 0; round < cycles * SoakScene.RoundsPerCycle; round++)
        {
            rounds.Add(await scene.RunRoundAsync(round));
            SpeedTable.Report($"round {round}: {rounds[^1]}");
        }
        await scene.CompareAsync();

        var window = Math.Max(1, (int)(cycles * WindowShare)) * SoakScene.RoundsPerCycle;
        var early = rounds[..(cycles / 3 * SoakScene.RoundsPerCycle)][^window..];
        var late = rounds[^window..];
        Assert.Multiple(
            () => RequireNoGrowth("CPU seconds of a round", round => round.CpuSeconds),
            () => RequireNoGrowth("MB of memory", round => round.Megabytes),
            () => RequireNoGrowth("MB of internal topics", round => round.TopicMegabytes.Values.Sum()));

        void RequireNoGrowth(string figure, Func<RoundCost, double> valueOf)
        {
            var (before, after) = (early.Average(valueOf), late.Average(valueOf));
            var line = FormattableString.Invariant($"{figure}: {before:0.00}, then {after:0.00}");
            SpeedTable.Report(line);
            Assert.True(after <= MaxGrowth * before, line);
        }
    }
}

/// <param name="CpuSeconds">Without the JIT compiler, whose early work would hide a growth.</param>
/// <param name="Megabytes">The resident memory at the round's end.</param>
internal sealed record RoundCost(double CpuSeconds, double Megabytes, Dictionary<string, double> TopicMegabytes)
{
    public override string ToString() =>
        FormattableString.Invariant($"{CpuSeconds:0.00} CPU s, {Megabytes:0} MB, {TopicMegabytes.Values.Sum():0.00} MB")
        + " of topics: " + string.Join(", ", TopicMegabytes.OrderByDescending(it => it.Value).Take(6)
            .Select(it => FormattableString.Invariant($"{it.Key} {it.Value:0.00}")));
}
