using Millrace.Integration;
using Xunit.Sdk;
using Xunit.v3;

[assembly: TestCollectionOrderer(typeof(LongestFirst))]

namespace Millrace.Integration;

/// <summary>The tests of a class run in sequence, so a long class that starts last would leave the cores idle.
/// </summary>
internal sealed class LongestFirst : ITestCollectionOrderer
{
    private static readonly string[] Long =
    [
        ".ShareGroupTests", ".BenchTests",
        ".ChaosTests", ".PageTests", ".GoldenTests", "Clusters", ".Cluster.", ".SnapshotTests", ".ProgramTests",
        ".DamageTests", "Contract", "SharedMongo", "BinlogServers", ".IcebergTests", ".SampleTests",
    ];

    public IReadOnlyCollection<T> OrderTestCollections<T>(IReadOnlyCollection<T> testCollections)
        where T : ITestCollection =>
    [
        .. testCollections.OrderByDescending(collection =>
            Long.Any(name => collection.TestCollectionDisplayName.Contains(name, StringComparison.Ordinal))),
    ];
}
