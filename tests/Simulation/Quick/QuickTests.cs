namespace Millrace.Simulation.Quick;

/// <summary>The sequences of tests/Clients/Quick get their right results while flushes are slow.</summary>
public sealed class QuickTests
{
    private const int LongFormFactor = 10;

    [Theory]
    [InlineData(false, 60)]
    [InlineData(true, 20)]
    public void LegalSequencesGetNoError(bool isCluster, int shortForm)
    {
        var isLong = Environment.GetEnvironmentVariable("MILLRACE_FAULTS") == "full";

        var result = Seeds.Run(new Seed(1, isCluster) { IsQuick = true }, shortForm * (isLong ? LongFormFactor : 1));

        Assert.True(result.Failures.Count == 0, string.Join("\n\n", result.Failures.Take(5)));
    }
}
