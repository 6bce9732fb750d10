using Millrace.Broker.Io;
using Millrace.Core.Model;
using Millrace.Shared.Simulated;
using ITimer = Millrace.Broker.ITimer;

namespace Millrace.Unit.Broker.Io;

public sealed class TimerWheelTests
{
    private readonly TimerWheel _wheel = new(new SimLoop());
    private readonly List<int> _ran = [];

    [Fact]
    public void WhatIsCancelledHoldsNoPlace()
    {
        var timers = Enumerable.Range(0, 1000).Select(i => _wheel.Add(new Instant(i % 7), () => { })).ToList();
        timers.ForEach(timer => timer.Cancel());

        Assert.Null(_wheel.Next);
    }

    [Fact]
    public void TimersRunInTheOrderOfTheirDeadlinesWhateverIsCancelledOrRestarted()
    {
        var random = new Random(1);
        var deadlines = new Dictionary<int, long>();
        var timers = new List<ITimer>();
        for (var i = 0; i < 2000; i++)
        {
            var number = i;
            deadlines[i] = random.Next(500);
            timers.Add(_wheel.Add(new Instant(deadlines[i]), () => _ran.Add(number)));
            var other = random.Next(timers.Count);
            if (random.Next(3) == 0)
            {
                timers[other].Cancel();
                deadlines.Remove(other);
            }
            else if (random.Next(3) == 0)
            {
                deadlines[other] = random.Next(500);
                timers[other].Restart(new Instant(deadlines[other]));
            }
        }

        Run(249);
        Assert.Equal(deadlines.Values.Where(at => at <= 249).Order(), _ran.Select(number => deadlines[number]));
        Run(500);
        Assert.Equal(deadlines.Values.Order(), _ran.Select(number => deadlines[number]));
        Assert.Null(_wheel.Next);
    }

    [Fact]
    public void ALoopThatSleepsUntilNextRunsEachTimerAtItsDeadline()
    {
        var random = new Random(2);
        var now = 1_800_000_000_000;
        void Add(int more)
        {
            var deadline = now + random.NextInt64(-5, 1L << random.Next(40));
            var due = Math.Max(deadline, now);
            _wheel.Add(new Instant(deadline), () =>
            {
                Assert.Equal(due, now);
                _ran.Add(more);
                if (more > 0)
                    Add(more - 1);
            });
        }

        _wheel.Add(Instant.Never, () => Assert.Equal(Instant.Never.Milliseconds, now));
        for (var i = 0; i < 500; i++)
            Add(more: 9);
        while (_wheel.Next is { } next)
            Run(now = Math.Max(now, next.Milliseconds));
        Assert.Equal(5000, _ran.Count);
    }

    private void Run(long now)
    {
        while (_wheel.TakeDue(new Instant(now)) is { } work)
            work();
    }
}
