using Millrace.Pipelines.Running;

namespace Millrace.Simulation.Pipelines;

public sealed class WatchdogTests
{
    [Fact]
    public async Task AWaitForTheSourceEndsAtItsStatedLimitWhichThenGrows()
    {
        var world = new PipelineWorld(seed: 1, PipelineBug.None);
        using var journal = new SimJournal(world);
        await using var target = new SimTarget(world);
        await using var parts = new RunParts(journal, world.Source, target);
        var progress = new RunProgress(new SkippingClock(), _ => { });
        var watchdog = new Watchdog(progress);
        foreach (var limit in (string[])["10 minutes", "20 minutes"])
        {
            var expired = await Assert.ThrowsAsync<TimeoutException>(
                () => watchdog.RunAsync(WaitAsync, TestContext.Current.CancellationToken));
            Assert.Equal($"the pipeline has waited {limit} for a snapshot: a lock", expired.Message);
            Assert.Contains(limit, progress.Summary.Waiting, StringComparison.Ordinal);
        }

        Task WaitAsync(CancellationToken cancellation)
        {
            watchdog.Watched = parts;
            progress.Await("a snapshot");
            return new TaskCompletionSource().Task.WaitAsync(cancellation);
        }
    }

    /// <summary>Moves on to each timer as soon as that is set.</summary>
    private sealed class SkippingClock : TimeProvider
    {
        private long _ticks;

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Volatile.Read(ref _ticks);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Interlocked.Add(ref _ticks, dueTime.Ticks);
            return System.CreateTimer(callback, state, TimeSpan.Zero, period);
        }
    }
}
