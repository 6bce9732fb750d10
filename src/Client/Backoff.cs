using System.Diagnostics;
using Millrace.Base;

namespace Millrace.Client;

/// <summary>The doubling pauses between the attempts of one operation, and its deadline.</summary>
public sealed class Backoff(TimeSpan first, TimeSpan max, TimeSpan timeout)
{
    private readonly long _began = Stopwatch.GetTimestamp();
    private readonly ExponentialBackoff _delays = new((long)first.TotalMilliseconds, (long)max.TotalMilliseconds);
    private int _retries;

    public Backoff(ClientSettings settings, TimeSpan timeout)
        : this(settings.MinBackoff, settings.MaxBackoff, timeout)
    {
    }

    public TimeSpan Elapsed => Stopwatch.GetElapsedTime(_began);

    public bool IsExpired => Elapsed >= timeout;

    /// <summary>Repeats an operation while it fails with a retriable error, for at most delivery.timeout.ms.</summary>
    public static async Task<T> RetryAsync<T>(
        ClientSettings settings, Func<Task<T>> operation, CancellationToken cancellation)
    {
        for (var backoff = new Backoff(settings, settings.DeliveryTimeout); ; await backoff.WaitAsync(cancellation))
        {
            try
            {
                return await operation();
            }
            catch (ClusterException e) when (e.IsRetriable && !backoff.IsExpired)
            {
                // The loop pauses and tries again.
            }
        }
    }

    public Task WaitAsync(CancellationToken cancellation) => Task.Delay(Next(), cancellation);

    public void Wait(CancellationToken cancellation)
    {
        cancellation.WaitHandle.WaitOne(Next());
        cancellation.ThrowIfCancellationRequested();
    }

    private TimeSpan Next() => _delays.Delay(_retries++);
}
