using Millrace.Pipelines.Targets;
using Millrace.Pipelines.Verifying;

namespace Millrace.Unit.Connect.Pipelines;

public sealed class ComparisonPaceTests
{
    private static readonly double DefaultShare = new PipelineSettings(new Dictionary<string, string>()).CompareShare;

    /// <summary>A table without an end, whose turns each take one slice more than their credit.</summary>
    [Theory]
    [InlineData(10)]
    [InlineData(400)]
    public void TheDefaultShareStaysWithinOnePercentOfAnyTenMinutes(int sliceMs)
    {
        const long WindowMs = 600_000, DayMs = TimeSpan.MillisecondsPerDay;
        var clock = new ManualClock();
        var pace = new ComparisonPace(clock, DefaultShare);
        var turns = new List<(long AtMs, long WorkMs)>();
        for (; clock.Ms < DayMs; clock.Ms += 1000)
        {
            if (!pace.IsDue)
                continue;
            var workMs = (long)pace.Credit.TotalMilliseconds + sliceMs;
            turns.Add((clock.Ms, workMs));
            clock.Ms += workMs;
            pace.Charge(TimeSpan.FromMilliseconds(workMs));
        }

        Assert.InRange((double)turns.Sum(turn => turn.WorkMs) / DayMs, 0.0045, 0.0055);
        Assert.All(turns, first => Assert.InRange(
            turns.Where(it => it.AtMs >= first.AtMs && it.AtMs < first.AtMs + WindowMs).Sum(it => it.WorkMs),
            0, WindowMs / 100));
    }

    [Fact]
    public void ALongTurnIsRepaidAndALongRestEarnsNoLongTurn()
    {
        var clock = new ManualClock();
        var pace = new ComparisonPace(clock, DefaultShare);
        pace.Charge(TimeSpan.FromSeconds(11));

        clock.Ms = 1_990_000;
        Assert.False(pace.IsDue);
        clock.Ms = 2_010_000;
        Assert.True(pace.IsDue);

        clock.Ms = TimeSpan.MillisecondsPerDay;
        pace.Rest(TimeSpan.FromMinutes(1));
        Assert.False(pace.IsDue);
        clock.Ms += 60_000;
        Assert.True(pace.IsDue);
        Assert.Equal(TimeSpan.FromSeconds(2), pace.Credit);
    }

    private sealed class ManualClock : TimeProvider
    {
        public long Ms { get; set; }

        public override long TimestampFrequency => 1000;

        public override long GetTimestamp() => Ms;
    }
}
