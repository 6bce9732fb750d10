using Millrace.Pipelines.Running;
using Millrace.Pipelines.Status;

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

    [Fact]
    public async Task AReachedDeadlineGrowsUntilTheTargetFollowsAgain()
    {
        var progress = new RunProgress(new SkippingClock(), _ => { });
        var watchdog = new Watchdog(progress);
        Assert.Equal("the pipeline has waited 20 seconds for a step", await ExpireAsync(watchdog, progress, Frozen));
        Assert.Equal("the pipeline has waited 40 seconds for a step", await ExpireAsync(watchdog, progress, Frozen));

        progress.Update(report => report with { Phase = RunPhase.Following, Position = new(Guid.Empty, 1, "1") });

        Assert.Equal("the pipeline has waited 20 seconds for a step", await ExpireAsync(watchdog, progress, Frozen));

        static Task Frozen(CancellationToken cancellation) => new TaskCompletionSource().Task.WaitAsync(cancellation);
    }

    [Fact]
    public async Task OwnWorkCountsAsProgressUpToTheLimit()
    {
        var progress = new RunProgress(new SkippingClock(), _ => { });
        using var begun = new ManualResetEventSlim();

        var message = await ExpireAsync(new Watchdog(progress), progress, cancellation =>
        {
            var computing = Task.Run(() =>
            {
                begun.Set();
                SpinWait.SpinUntil(() => cancellation.IsCancellationRequested);
            }, cancellation);
            begun.Wait(cancellation);
            return computing;
        });

        Assert.Equal("the pipeline has waited 10 minutes for a step: Millrace is computing", message);
    }

    /// <summary>Runs a step for which neither database shows any activity, and returns why it was ended.</summary>
    private static async Task<string> ExpireAsync(
        Watchdog watchdog, RunProgress progress, Func<CancellationToken, Task> step)
    {
        var world = new PipelineWorld(seed: 1, PipelineBug.None);
        world.Source.Activity = null;
        await using var parts = new RunParts(new SimJournal(world), world.Source, new SimTarget(world));
        var expired = await Assert.ThrowsAsync<TimeoutException>(() => watchdog.RunAsync(cancellation =>
        {
            watchdog.Watched = parts;
            progress.Await("a step");
            return step(cancellation);
        }, TestContext.Current.CancellationToken));
        return expired.Message;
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
