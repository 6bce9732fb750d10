using Microsoft.Extensions.Time.Testing;
using Millrace.Pipelines.Running;
using Millrace.Pipelines.Targets;

namespace Millrace.Integration.Pipelines;

public sealed class CopyPaceTests
{
    [Fact]
    public async Task JobsShareTheRateAndAStandstillEarnsOnlyASecond()
    {
        var (time, cancellation) = (new FakeTimeProvider(), TestContext.Current.CancellationToken);
        var pace = new CopyPace(() => 1000, time, new RunProgress(time, _ => { }));
        time.Advance(TimeSpan.FromHours(1));

        Assert.True(pace.PassAsync(1000, cancellation).AsTask().IsCompleted);
        var first = pace.PassAsync(200, cancellation).AsTask();
        var second = pace.PassAsync(300, cancellation).AsTask();
        time.Advance(TimeSpan.FromMilliseconds(199));
        Assert.False(first.IsCompleted);
        time.Advance(TimeSpan.FromMilliseconds(1));
        await first;
        time.Advance(TimeSpan.FromMilliseconds(299));
        Assert.False(second.IsCompleted);
        time.Advance(TimeSpan.FromMilliseconds(1));
        await second;
    }
}
