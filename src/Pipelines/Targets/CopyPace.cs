namespace Millrace.Pipelines.Targets;

/// <summary>
/// Keeps the rows that all jobs of a copy read within a rate. A job waits after its read, so the copy is ahead of the
/// rate by at most one read for each job. Thread-safe.
/// </summary>
/// <param name="rate">Returns the rows per second; 0 for no limit.</param>
internal sealed class CopyPace(Func<long> rate, TimeProvider time, ICopyProgress progress)
{
    /// <summary>The time that reads take counts up to this much, and a longer standstill earns no burst.</summary>
    private static readonly TimeSpan MaxCredit = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan MaxSilence = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly long _beganAt = time.GetTimestamp();

    /// <summary>The age of the copy at which the rate allows all rows so far.</summary>
    private TimeSpan _allowedAt;

    private TimeSpan Age => time.GetElapsedTime(_beganAt);

    /// <summary>Counts rows that were read, and returns when the rate allows them.</summary>
    public async ValueTask PassAsync(long rows, CancellationToken cancellation)
    {
        var limit = rate();
        if (limit <= 0)
            return;
        var until = Reserve(TimeSpan.FromSeconds((double)rows / limit));
        for (var left = until - Age; left > TimeSpan.Zero; left = until - Age)
        {
            var pause = TimeSpan.FromMilliseconds(Math.Ceiling(left.TotalMilliseconds));
            await Task.Delay(pause < MaxSilence ? pause : MaxSilence, time, cancellation);
            progress.Advance(table: "", rows: 0); // The wait is no frozen connection.
        }
    }

    private TimeSpan Reserve(TimeSpan duration)
    {
        var earliest = Age - MaxCredit;
        lock (_lock)
            return _allowedAt = (_allowedAt > earliest ? _allowedAt : earliest) + duration;
    }
}
