using Millrace.TestRunner;

namespace Millrace.Unit.TestRunner;

/// <summary>A few tests with their lists.</summary>
internal static class SampleCatalog
{
    public const string Areas = """
        [unit]
        folders: * docs/
        Unit.
        [sinks]
        folders: src/Connect.Redis/
        Integration.Sinks.
        [sql]
        folders: src/Streams/
        Integration.Sql.
        [speed]
        Integration.*Benchmark
        """;

    public static readonly Test Log = new("Unit.Core.LogTests.Appends");
    public static readonly Test Redis = new("Integration.Sinks.RedisTests.Writes");
    public static readonly Test SlowRedis = Redis with { IsExplicit = true };
    public static readonly Test Join = new("Integration.Sql.JoinTests.Joins");
    public static readonly Test Benchmark = new("Integration.Sql.Tpc.RefreshBenchmark.Measures", IsExplicit: true);

    public static Catalog Create(string areas = Areas, string more = "[Each target]\nIntegration.") => new(
        [Log, Redis, SlowRedis, Join, Benchmark],
        file => (file switch
        {
            Catalog.ShortFile => "# comment\n[Types]\nUnit.\n\n[A target equals its topics]\nIntegration.Sinks.",
            Catalog.MoreFile => more,
            _ => areas,
        }).Split('\n'));
}
