using Millrace.Client;

namespace Millrace.Pipelines.Running;

/// <summary>Keeps a run that a pause does not stop from reading the source's tables meanwhile.</summary>
/// <param name="isPaused">Is called only while such a read is due, and from any thread.</param>
internal sealed class CopyPause(Func<bool> isPaused, TimeProvider time)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    private volatile bool _isReading, _isWaiting;

    /// <summary>Whether the run may hold a snapshot of the source.</summary>
    public bool IsReading => _isReading;

    /// <summary>Whether a copy is due, and waits for the pause's end.</summary>
    public bool IsWaiting => _isWaiting;

    /// <summary>Returns when a copy may begin. The tables' topics get their changes until then.</summary>
    public async Task AwaitEndAsync(TargetCursor cursor, CancellationToken cancellation)
    {
        if (!isPaused())
            return;
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var resumed = UntilAsync(paused: false, ended.Token);
        _isWaiting = true;
        try
        {
            if (cursor.Policy.IsOfCapture && cursor.Parts.Target.Abilities.KeepsHistory)
                await new Follower(cursor) { EndsAt = _ => resumed.IsCompleted }.RunAsync(cancellation);
            for (; !resumed.IsCompleted; await Task.Delay(Interval, time, cancellation))
                cursor.Progress.Await("the end of the pause");
            await resumed;
        }
        finally
        {
            _isWaiting = false;
            await ended.CancelAsync();
        }
    }

    /// <summary>Returns false if a pause has prevented or cancelled the read.</summary>
    public async Task<bool> TryReadAsync(Func<CancellationToken, Task> read, CancellationToken cancellation)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        _isReading = true;
        var paused = UntilAsync(paused: true, ended.Token);
        var reading = paused.IsCompleted ? paused : read(ended.Token);
        var first = await Task.WhenAny(paused, reading);
        await ended.CancelAsync();
        await reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _isReading = false;
        await first;
        return first != paused;
    }

    private async Task UntilAsync(bool paused, CancellationToken cancellation)
    {
        while (isPaused() != paused)
            await SharedTicks.NextAsync(Interval, time, cancellation);
    }
}
