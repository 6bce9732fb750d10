using Millrace.Core.Model;

namespace Millrace.Unit.Core.Model;

public sealed class StallTimerTests
{
    private readonly StallTimer _timer = new(timeoutMs: 4000);
    private Instant _now = new(1_000_000);

    [Fact]
    public void WorkThatDoesNotAdvanceIsSlowThenStalledAndRecoversLater()
    {
        Assert.Equal(Responsiveness.Normal, Observe(work: 1, durationMs: 1000));
        Assert.Equal(Responsiveness.Slow, Observe(work: 1, durationMs: 3000));
        Assert.Equal(Responsiveness.Stalled, Observe(work: 1, durationMs: 100));
        Assert.Equal(Responsiveness.Recovering, Observe(StallTimer.Idle, durationMs: 4900));
        Assert.Equal(Responsiveness.Normal, Observe(StallTimer.Idle, durationMs: 100));
    }

    [Fact]
    public void APauseOfTheProcessIsNoStall()
    {
        Observe(work: 1, durationMs: 100);
        _now += 60_000;

        Assert.Equal(Responsiveness.Normal, Observe(work: 1, durationMs: 100));
    }

    [Fact]
    public void WorkThatAdvancesIsNoStallHoweverLongItLasts()
    {
        for (var work = 1; work < 100; work++)
            Assert.Equal(Responsiveness.Normal, Observe(work, durationMs: 500));
    }

    private Responsiveness Observe(long work, int durationMs)
    {
        for (var end = _now + durationMs; _now < end; _now += 100)
            _timer.Observe(work, _now);
        return _timer.State;
    }
}
