namespace Millrace.Client;

/// <summary>
/// Paces the loops that poll. Their waits end at multiples of their intervals, so that they wake the process together.
/// A wake-up costs an idle server more than most of their looks do.
/// </summary>
public static class SharedTicks
{
    /// <summary>A timer may fire this early, and the wait after that must not end at the same tick.</summary>
    private const long ToleranceMs = 10;

    /// <summary>Ends at the interval's next tick, which is at most about one interval away.</summary>
    public static Task NextAsync(TimeSpan interval, CancellationToken cancellation) =>
        Task.Delay(Until(interval), cancellation);

    public static TimeSpan Until(TimeSpan interval)
    {
        var intervalMs = Math.Max(1, (long)interval.TotalMilliseconds);
        var leftMs = intervalMs - (Environment.TickCount64 % intervalMs);
        return TimeSpan.FromMilliseconds(leftMs < Math.Min(ToleranceMs, intervalMs / 2) ? leftMs + intervalMs : leftMs);
    }
}
