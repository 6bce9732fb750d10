using Millrace.Simulation.Machine;

namespace Millrace.Simulation.Restoring;

/// <summary>Virtual time for code that awaits tasks. The timers of a process that has died never fire.</summary>
internal sealed class VirtualClock(VirtualTime time, Func<bool> isDead) : TimeProvider
{
    public override long TimestampFrequency => 1_000_000;

    public override long GetTimestamp() => time.Microseconds;

    public override DateTimeOffset GetUtcNow() => DateTimeOffset.FromUnixTimeMilliseconds(time.Now.Milliseconds);

    public async Task AfterAsync(int simulatedMs)
    {
        if (simulatedMs == 0)
            return;
        var due = new TaskCompletionSource();
        using var timer = CreateTimer(
            _ => due.SetResult(), null, TimeSpan.FromMilliseconds(simulatedMs), Timeout.InfiniteTimeSpan);
        await due.Task;
    }

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new Once();
        time.After((long)dueTime.TotalMicroseconds, Lane.Nature, () =>
        {
            if (!timer.IsDisposed && !isDead())
                callback(state);
        });
        return timer;
    }

    private sealed class Once : ITimer
    {
        public bool IsDisposed { get; private set; }

        public bool Change(TimeSpan dueTime, TimeSpan period) => throw new NotSupportedException();

        public void Dispose() => IsDisposed = true;

        public ValueTask DisposeAsync() => throw new NotSupportedException();
    }
}

/// <summary>Keeps the continuations of tasks in the world's queue.</summary>
internal sealed class VirtualContext(World world) : SynchronizationContext
{
    private readonly Thread _thread = Thread.CurrentThread;

    public override void Post(SendOrPostCallback d, object? state)
    {
        if (Thread.CurrentThread == _thread)
            world.Time.After(0, Lane.Nature, () => d(state));
        else
            world.Fail($"a task has left the simulation: {Environment.StackTrace}");
    }
}
