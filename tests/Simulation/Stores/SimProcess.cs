namespace Millrace.Simulation.Stores;

/// <summary>The continuations and timers of one process. None runs while it is frozen, or once it is dead.</summary>
internal sealed class SimProcess(StoreWorld world) : SynchronizationContext
{
    public bool IsDead { get; set; }

    public long FrozenUntilMs { get; set; }

    public TimeProvider Time => field ??= new Clock(world, this);

    public override void Post(SendOrPostCallback d, object? state) => world.After(0, this, () => d(state));

    /// <summary>Starts a task, whose exception ends the run.</summary>
    public void Start(Func<Task> work) => world.After(0, this, () =>
    {
        var awaiter = work().GetAwaiter();
        awaiter.OnCompleted(() => world.After(0, null, awaiter.GetResult));
    });

    public Task Delay(int milliseconds)
    {
        var passed = new TaskCompletionSource();
        world.After(milliseconds, this, passed.SetResult);
        return passed.Task;
    }

    private sealed class Clock(StoreWorld world, SimProcess process) : TimeProvider
    {
        public override long TimestampFrequency => 1000;

        public override long GetTimestamp() => world.NowMs;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            world.After((long)dueTime.TotalMilliseconds, process, () => callback(state));
            return new Once();
        }
    }

    /// <summary>The simulated code only waits, and is never cancelled.</summary>
    private sealed class Once : ITimer
    {
        public bool Change(TimeSpan dueTime, TimeSpan period) => throw new NotSupportedException();

        public void Dispose()
        {
        }

        public ValueTask DisposeAsync() => default;
    }
}
