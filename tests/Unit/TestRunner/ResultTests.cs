using Millrace.TestRunner;
using static Millrace.Unit.TestRunner.SampleCatalog;

namespace Millrace.Unit.TestRunner;

public sealed class ResultTests
{
    [Fact]
    public void OnlyCiFailsForAMissingServer()
    {
        string[] expected = ["# redis", "", "No IPv6"];

        Assert.Equal(Outcome.Unavailable, new SkipRule(expected, requiresServers: false).Judge("redis is missing"));
        Assert.Equal(Outcome.Failed, new SkipRule(expected, requiresServers: true).Judge("redis is missing"));
        Assert.Equal(Outcome.Skipped, new SkipRule(expected, requiresServers: true).Judge("No IPv6 here."));
    }

    [Fact]
    public void TheReportNamesWhatWasLeftOutAndEachUntestedGuarantee()
    {
        var catalog = Create();
        Result[] results =
        [
            new(Log, "Appends", Outcome.Failed, "offset 3"),
            new(Redis, "Writes(1)", Outcome.Passed),
            new(Redis, "Writes(2)", Outcome.Unavailable, "redis is not installed"),
        ];

        var lines = Report.Lines(catalog, [new(catalog.Short, results, TimeSpan.Zero, 0)], doneBefore: [Join]);

        Assert.Equal("""
            Left out; './test AREA' or './test all' runs them:
              sinks: 1 of 2 test methods
              speed: 1 of 1 test methods
            This machine could not test:
              A target equals its topics: 1 of 2 tests
                redis is not installed (1)
            Failed:
              Appends
                offset 3
            1 passed, 1 failed, 1 skipped
            """, string.Join('\n', lines));
    }

    [Fact]
    public void AResumedRunRepeatsAllThatHasNotPassedSinceItBegan()
    {
        var file = Path.Combine(Path.GetTempPath(), Path.GetRandomFileName());
        var first = new Progress(file, "first");
        first.Record([new(Benchmark, "", Outcome.Passed)]);
        Assert.Empty(first.Resume());
        first.Record([new(Redis, "", Outcome.Failed), new(Redis, "", Outcome.Passed)]);
        first.Record([new(SlowRedis, "", Outcome.Passed), new(Log, "", Outcome.Passed)]);
        first.Record([new(Join, "", Outcome.Unavailable)]);
        first.Record([new(Log, "", Outcome.Failed)]);

        var done = new Progress(file, "second").Resume();
        first.Clear();

        Assert.Equal(new Dictionary<Test, string> { [SlowRedis] = "first" }, done);
    }

    [Theory]
    [InlineData(0, "")]
    [InlineData(134, """{"$type":"test-assembly-finished"}""")]
    [InlineData(1, """{"$type":"test-class-cleanup-failure"} {"$type":"test-assembly-finished"}""")]
    public void AFailureOutsideTheTestsCounts(int exitCode, string lines)
    {
        var results = new List<Result>();
        var isRevoked = false;
        var messages = new SuiteMessages(
            "Unit", new SkipRule([], requiresServers: false), results.AddRange, revoke: () => isRevoked = true);

        foreach (var line in lines.Split(' '))
            messages.Read(line, TimeSpan.Zero);
        messages.End(exitCode);

        Assert.Equal(Outcome.Failed, Assert.Single(results).Outcome);
        Assert.True(isRevoked);
    }

    [Fact]
    public void ATestPaysForItsOwnServerAndForItsShareOfTheRest()
    {
        var meter = new CpuMeter();
        meter.Start(Redis, TimeSpan.Zero);
        meter.Start(Join, TimeSpan.Zero);
        meter.Stop(Redis, TimeSpan.FromSeconds(10));

        meter.Sample(
        [
            new(Id: 2, Parent: 1, OwnSeconds: 3, ReapedSeconds: 1),
            new(Id: 3, Parent: 2, OwnSeconds: 7, ReapedSeconds: 0, Owner: Redis.Class),
        ], TimeSpan.FromSeconds(30));

        Assert.Equal(new Dictionary<Test, double> { [Redis] = 7 + 1, [Join] = 3 }, meter.Seconds);
    }
}
