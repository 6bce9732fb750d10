namespace Millrace.Integration.Life;

/// <summary>Repeats an action in the background until it is stopped.</summary>
internal sealed class Repeater(TimeSpan interval, Func<Task> action) : IAsyncDisposable
{
    private PeriodicTimer? _timer;
    private Task _running = Task.CompletedTask;

    public TimeSpan Interval { get; set; } = interval;

    public void Start()
    {
        if (_timer is not null)
            return;
        _timer = new PeriodicTimer(Interval);
        _running = RunAsync(_timer);
    }

    /// <summary>Waits for the current repetition, and throws what any repetition has thrown.</summary>
    public Task StopAsync()
    {
        _timer?.Dispose();
        _timer = null;
        return _running;
    }

    /// <summary>Runs other work between two repetitions.</summary>
    public async Task SuspendedAsync(Func<Task> work)
    {
        var wasRunning = _timer is not null;
        await StopAsync();
        await work();
        if (wasRunning)
            Start();
    }

    public async ValueTask DisposeAsync() => await StopAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private async Task RunAsync(PeriodicTimer timer)
    {
        while (await timer.WaitForNextTickAsync())
            await action();
    }
}
