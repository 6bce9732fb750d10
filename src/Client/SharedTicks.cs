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

    /// <summary>The same on a clock that a simulation can replace.</summary>
    public static Task NextAsync(TimeSpan interval, TimeProvider time, CancellationToken cancellation) =>
        Task.Delay(Until(interval, time), time, cancellation);

    public static TimeSpan Until(TimeSpan interval) => Until(interval, TimeProvider.System);

    private static TimeSpan Until(TimeSpan interval, TimeProvider time)
    {
        var intervalMs = Math.Max(1, (long)interval.TotalMilliseconds);
        var nowMs = (long)time.GetElapsedTime(startingTimestamp: 0).TotalMilliseconds;
        var leftMs = intervalMs - (nowMs % intervalMs);
        return TimeSpan.FromMilliseconds(leftMs < Math.Min(ToleranceMs, intervalMs / 2) ? leftMs + intervalMs : leftMs);
    }
}
