using System.Globalization;

namespace Millrace.Simulation;

/// <summary>Many seeds without a violation, which together take every rare path.</summary>
public sealed class SeedTests
{
    private const int LongFormFactor = 10;
    private const int FurtherSeeds = 6;
    private const Rare FirstTiered = Rare.FollowerStartedFromStore;
    private const Rare FirstRestored = Rare.PartialPointStored;

    /// <summary>These take hundreds of seeds, so only the long form must reach them.</summary>
    private static readonly Rare[] VeryRare =
    [
        Rare.CrashDuringRoll, Rare.FailedWrite, Rare.DeposedLeaderAsked, Rare.DirectoryFailed, Rare.DirectoryAbsent,
        Rare.DirectoryReplaced, Rare.StoppedOneByOne,
    ];

    [Fact]
    public void ASingleNodeKeepsItsPromisesOnEveryRarePath() =>
        Check(new Seed(1, IsCluster: false), shortForm: 50, path => path < Rare.LeaderChanged);

    [Fact]
    public void AClusterKeepsItsPromisesOnEveryRarePath() =>
        Check(new Seed(1, IsCluster: true), shortForm: 20, path => path is >= Rare.LeaderChanged and < FirstTiered);

    [Fact]
    public void ATieredClusterKeepsItsPromisesOnEveryRarePath() => Check(
        new Seed(1, IsCluster: true, IsTiered: true), shortForm: 7, path => path is >= FirstTiered and < FirstRestored);

    [Fact]
    public void ARestoredClusterKeepsThePromisesOfItsPoints() =>
        Check(Seed.Restoring(1), shortForm: 8, path => path >= FirstRestored);

    /// <summary>Every change to the broker reshuffles the runs, so seeds are added until every path is taken.</summary>
    private static void Check(Seed kind, int shortForm, Func<Rare, bool> applies)
    {
        var isLong = Environment.GetEnvironmentVariable("MILLRACE_FAULTS") == "full";
        var count = Environment.GetEnvironmentVariable("MILLRACE_SEEDS") is { Length: > 0 } given
            ? int.Parse(given, CultureInfo.InvariantCulture)
            : shortForm * (isLong ? LongFormFactor : 1);
        var missing = Enum.GetValues<Rare>().Where(applies).Except(isLong ? [] : VeryRare).ToList();

        for (var (next, last) = (1, 4 * count); next <= last && missing.Count > 0; next += count, count = FurtherSeeds)
        {
            var result = Seeds.Run(kind with { Number = next }, count);
            Assert.True(result.Failures.Count == 0, string.Join("\n\n", result.Failures.Take(5)));
            missing.RemoveAll(path => result.Sometimes[path] > 0);
        }

        Assert.True(missing.Count == 0, $"Never seen: {string.Join(", ", missing)}");
    }
}
