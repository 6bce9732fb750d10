using Millrace.Core.Model;
using Millrace.Core.Quotas;

namespace Millrace.Unit.Core.Quotas;

/// <summary>Eleven windows of a second, as Kafka has them, and 1000 a second.</summary>
public sealed class QuotaRateTests
{
    private readonly QuotaRate _rate = new(new QuotaWindows(11, 1000)) { Limit = 1000 };
    private Instant _now = new(1_700_000_000_000);

    [Fact]
    public void ABurstIsAllowedAndWhatIsBeyondIsWaitedFor()
    {
        Assert.Equal(0, _rate.Add(10_000, _now));
        Assert.Equal(500, _rate.Add(500, _now));
        Assert.Equal(10_000, _rate.Burst);
    }

    [Fact]
    public void AWindowCountsUntilAllOfItIsOver()
    {
        _rate.Add(5_000, _now);
        _now += 999;
        _rate.Add(5_000, _now); // in the same window
        _now += 10_999;
        Assert.True(_rate.Add(2_000, _now) > 0);

        _now += 1;
        Assert.Equal(0, _rate.Add(0, _now));
    }

    [Fact]
    public void ASteadyFlowWithinTheLimitNeverWaitsAndOneBeyondDoes()
    {
        Assert.All(Enumerable.Range(0, 100), _ => Assert.Equal(0, _rate.Add(900, _now += 1000)));
        Assert.Contains(Enumerable.Range(0, 100), _ => _rate.Add(1200, _now += 1000) > 0);
    }

    [Fact]
    public void WhatIsRefusedIsNotCounted()
    {
        Assert.True(_rate.TryAdd(9_000, _now, out _));
        Assert.False(_rate.TryAdd(2_000, _now, out var waitMs));
        Assert.Equal(1000, waitMs);
        Assert.True(_rate.TryAdd(1_000, _now, out waitMs));
        Assert.Equal(0, waitMs);
    }

    [Fact]
    public void WhatNoTimeWouldAllowComesAloneAndIsWaitedForBehind()
    {
        Assert.True(_rate.TryAdd(50_000, _now, out var waitMs));
        Assert.Equal(40_000, waitMs);
        Assert.False(_rate.TryAdd(1, _now, out _));
    }

    [Fact]
    public void AnOldClientWaitsBehindWhatItChangesAndIsNotRefused()
    {
        var credit = new MutationCredit(new QuotaWindows(11, 1000)) { Limit = 1 };
        Assert.True(credit.TryTake(13, _now, isStrict: false, out var waitMs));
        Assert.Equal(2000, waitMs);
        Assert.False(credit.TryTake(1, _now, isStrict: true, out _));
        Assert.True(credit.TryTake(1, _now, isStrict: false, out waitMs));
        Assert.Equal(3000, waitMs);
    }

    [Fact]
    public void NobodyWaitsLongerThanIsSaid()
    {
        var rate = new QuotaRate(new QuotaWindows(11, 1000)) { Limit = 1, MaxThrottleMs = 1000 };
        Assert.Equal(1000, rate.Add(500, _now));
    }
}
