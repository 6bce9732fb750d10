using System.Collections.Concurrent;

namespace Millrace.Connect.Cdc.Signals;

/// <summary>Queues signals from all channels for the streaming task. Thread-safe.</summary>
internal sealed class SignalQueue
{
    private readonly ConcurrentQueue<Signal> _signals = new();

    /// <summary>Raised when a signal is added.</summary>
    public event Action? Arrived;

    /// <summary>Released by a <see cref="Signal.Mark"/>, which is not queued. It holds no handle.</summary>
    public SemaphoreSlim MarkWanted { get; } = new(0);

    public bool IsEmpty => _signals.IsEmpty;

    public void Add(Signal signal)
    {
        if (signal is { Type: Signal.Mark, Response: { } response })
        {
            if (MarkWanted.CurrentCount == 0)
                MarkWanted.Release();
            response.SetResult(null);
            return;
        }
        _signals.Enqueue(signal);
        Arrived?.Invoke();
    }

    public bool TryTake([System.Diagnostics.CodeAnalysis.NotNullWhen(true)] out Signal? signal) =>
        _signals.TryDequeue(out signal);
}
