using Millrace.Base.Config;
using Millrace.Client.Routing;

namespace Millrace.Client.Producing;

/// <summary>
/// Aborts a producer's blocking I/O when it has stalled and either its broker has left the cluster or the caller has
/// cancelled. I/O that completes promptly survives a cancellation, because aborting the transaction needs the
/// connections. One thread calls <see cref="Begin"/> and <see cref="End"/>.
/// </summary>
internal sealed class StallWatch : IDisposable
{
    private readonly KnownBrokers _brokers;
    private readonly Timer _timer;
    private readonly CancellationTokenSource _disposed = new();
    private volatile Wait? _wait;
    private Task _check = Task.CompletedTask;

    public StallWatch(KnownBrokers brokers)
    {
        _brokers = brokers;
        _timer = new Timer(_ => Look(), null, SharedTicks.Until(KnownBrokers.SlowAfter), KnownBrokers.SlowAfter);
    }

    /// <param name="broker">The broker that the thread waits for.</param>
    /// <param name="abort">Cancelling it ends the wait.</param>
    /// <param name="cancellation">The caller's cancellation.</param>
    public void Begin(HostPort broker, CancellationTokenSource abort, CancellationToken cancellation) =>
        _wait = new Wait(broker, abort, Environment.TickCount64, cancellation);

    public void End() => _wait = null;

    public void Dispose()
    {
        _timer.Dispose();
        _disposed.Cancel();
    }

    private void Look()
    {
        if (_wait is not { } wait || Environment.TickCount64 - wait.Began < KnownBrokers.SlowAfter.TotalMilliseconds)
            return;
        if (wait.Cancellation.IsCancellationRequested)
            wait.Abort.Cancel();
        else if (_check.IsCompleted)
            _check = CheckAsync(wait);
    }

    private async Task CheckAsync(Wait wait)
    {
        if (await _brokers.HasLeftAsync(wait.Broker, _disposed.Token) && ReferenceEquals(_wait, wait))
            await wait.Abort.CancelAsync();
    }

    private sealed record Wait(
        HostPort Broker, CancellationTokenSource Abort, long Began, CancellationToken Cancellation);
}
