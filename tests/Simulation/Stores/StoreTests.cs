using System.Globalization;

namespace Millrace.Simulation.Stores;

/// <summary>The compacted table, the placement and a view's commit, from seeds. MILLRACE_SEEDS runs more.</summary>
public sealed class StoreTests
{
    private const int MaxSeeds = 100;

    [Theory]
    [InlineData("table", 40)]
    [InlineData("placement", 20)]
    [InlineData("view", 10)]
    public void KeepsItsPromises(string subject, int shortForm)
    {
        var count = Environment.GetEnvironmentVariable("MILLRACE_SEEDS") is { Length: > 0 } given
            ? int.Parse(given, CultureInfo.InvariantCulture) : shortForm;

        Assert.Empty(Enumerable.Range(1, count).Select(seed => Run(subject, seed, StoreBug.None)).OfType<string>());
    }

    [Theory]
    [InlineData("table", "AbortedRecordsAreRead", "not committed")]
    [InlineData("table", "EndIsStale", "misses an acknowledged change")]
    [InlineData("table", "GapIsNotRead", "overlooked a record")]
    [InlineData("placement", "ProbeIsNotAwaited", "a former owner")]
    [InlineData("placement", "RenewalClaims", "has no claim")]
    [InlineData("placement", "HeartbeatsDoNotRenew", "although no node failed")]
    [InlineData("view", "WriterIsNotFenced", "not counted once")]
    [InlineData("view", "SnapshotBeforeCommit", "a run resumes at")]
    [InlineData("view", "PositionsCommitLater", "not counted once")]
    public void APlantedBugIsFound(string subject, string bug, string violation) => Assert.Contains(
        Enumerable.Range(1, MaxSeeds).Select(seed => Run(subject, seed, Enum.Parse<StoreBug>(bug))),
        failure => failure?.Contains(violation, StringComparison.Ordinal) == true);

    /// <summary>Returns the violation; null if there is none.</summary>
    private static string? Run(string subject, int seed, StoreBug bug)
    {
        var world = new StoreWorld(seed, bug);
        try
        {
            if (subject == "table")
                new TableRun(world).Run();
            else if (subject == "placement")
                new PlacementRun(world).Run();
            else
                RunView(world);
            return null;
        }
        catch (ViolationException violation)
        {
            return $"seed {seed}, at {world.NowMs} ms: {violation.Message}";
        }
    }

    private static void RunView(StoreWorld world)
    {
        var directory = Directory.CreateTempSubdirectory("view-");
        try
        {
            new ViewCommitRun(world, directory.FullName).Run();
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }
}
