using Millrace.Simulation.Machine;

namespace Millrace.Simulation;

/// <summary>
/// A simulation that finds nothing proves nothing: each of these bugs must be found, by the check that is meant for it.
/// The search begins at a seed that found the bug when it was written down, and continues if it no longer does.
/// </summary>
public sealed class PlantedBugTests(ITestOutputHelper output)
{
    private const int MaxSeeds = 100;

    [Theory]
    [InlineData("AckBeforeFlush", "acks=all for offset", 21)]
    [InlineData("IndexOffByOne", "was due", 1)]
    [InlineData("TruncateTooLittle", "committed record", 49)]
    [InlineData("CompleteBeforeMarkers", "committed copy", 56)]
    [InlineData("AssignBeforeRelease", "owns", 1)]
    [InlineData("CommitGoesBack", "had committed", 1)]
    [InlineData("RedeliverAccepted", "which was done", 3)]
    public void IsFoundOnASingleNode(string bug, string violation, int seed) =>
        AssertFound(bug, violation, new Seed(seed, IsCluster: false));

    [Theory]
    [InlineData("AckBeforeReplication", "committed record", 3)]
    [InlineData("CleanerIgnoresReplicas", "a deleted key is back", 12)]
    [InlineData("ReserveIgnored", "have taken the reserve", 20)]
    [InlineData("FollowerPromotesItself", "two leaders", 1)]
    [InlineData("NoDivergenceCheck", "the replicas differ", 161)]
    [InlineData("RemoteMarkersAlwaysCommit", "committed copy", 6)]
    [InlineData("VoterChangesAreNotCompared", "a change of the voters is lost", 3)]
    [InlineData("FollowerNeverRejoins", "no progress", 1)]
    [InlineData("RestoredEtcdIsTrusted", "was given twice", 39)]
    [InlineData("RestoredDiskIsTrusted", "are lost on leader", 13)]
    [InlineData("CopiesLookLikeCrashes", "are lost on leader", 358)]
    [InlineData("RebuildIgnoresLogs", "are lost on leader", 22)]
    public void IsFoundInACluster(string bug, string violation, int seed) =>
        AssertFound(bug, violation, new Seed(seed, IsCluster: true));

    [Theory]
    [InlineData("LocalRetentionIgnoresStore", "deleted before they are uploaded", 1)]
    [InlineData("ManifestsAreOverwritten", "is overwritten", 3)]
    [InlineData("FormerLeaderSweeps", "in use is deleted", 1)]
    [InlineData("OrphansAreKept", "an orphan stays", 1)]
    [InlineData("OnlyRolledSegmentsAreUploaded", "is not uploaded", 1)]
    public void IsFoundInATieredCluster(string bug, string violation, int seed) =>
        AssertFound(bug, violation, new Seed(seed, IsCluster: true, IsTiered: true));

    [Theory]
    [InlineData("CommitsAreNotPaused", "records are copied", 14)]
    [InlineData("OwnershipIgnored", "a replaced cluster has written", 9)]
    public void IsFoundByARestore(string bug, string violation, int seed) =>
        AssertFound(bug, violation, Seed.Restoring(seed));

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void WrongFencingIsFoundByQuickClients(bool isCluster) => AssertFound(
        "NextEndIsFenced", "a legal EndTxn has failed with ProducerFenced", new Seed(1, isCluster) { IsQuick = true });

    private void AssertFound(string bug, string violation, Seed first)
    {
        var found = Seeds.FirstToFind(Enum.Parse<PlantedBug>(bug), violation, first, MaxSeeds);

        Assert.True(found is not null, $"None of {MaxSeeds} seeds found {bug} as \"{violation}\".");
        output.WriteLine($"{bug} was found by seed {found.Value.Seed}: {found.Value.Failure}");
    }
}
