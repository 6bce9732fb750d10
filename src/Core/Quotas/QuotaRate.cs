using Millrace.Core.Model;

namespace Millrace.Core.Quotas;

/// <summary>The number and size of the time windows that a rate is averaged over.</summary>
/// <param name="Count"><c>quota.window.num</c>.</param>
/// <param name="SizeMs"><c>quota.window.size.seconds</c>.</param>
internal readonly record struct QuotaWindows(int Count, long SizeMs);

/// <summary>A quantity with a per-second limit.</summary>
internal abstract class Limited
{
    private double _limit;

    public double Limit
    {
        get => Volatile.Read(ref _limit);
        set => Volatile.Write(ref _limit, value);
    }
}

/// <summary>
/// Measures a per-second rate over the recent windows and computes the throttle time, as Kafka does. Owned by
/// <see cref="ClientQuotas"/>. Thread-safe.
/// <para>1. A window starts with the first sample after the previous window ends.</para>
/// <para>2. A window that overlaps the measured period counts in full.</para>
/// <para>3. Empty windows count too, which allows bursts.</para>
/// </summary>
internal sealed class QuotaRate(QuotaWindows windows) : Limited
{
    private readonly Lock _gate = new();
    private readonly Window[] _windows = new Window[windows.Count + 1];
    private int _current;

    /// <summary>The upper bound of the throttle time.</summary>
    public int MaxThrottleMs { get; init; } = int.MaxValue;

    /// <summary>The largest amount that an idle client may use at once without being throttled.</summary>
    public double Burst => Limit * (windows.Count - 1) * windows.SizeMs / 1000;

    /// <summary>Records the amount and returns the throttle time in milliseconds.</summary>
    public int Add(double amount, Instant now)
    {
        lock (_gate)
        {
            Count(amount, now);
            return Wait(0, now);
        }
    }

    /// <summary>
    /// Records the amount unless it exceeds the quota; <paramref name="waitMs"/> is the throttle time. An amount larger
    /// than the burst is accepted when nothing else is recorded, so that the consumer makes progress, and is throttled
    /// afterwards.
    /// </summary>
    public bool TryAdd(double amount, Instant now, out int waitMs)
    {
        lock (_gate)
        {
            waitMs = Wait(amount, now);
            if (waitMs > 0 && Sum(now).Amount > 0)
                return false;
            Count(amount, now);
            return true;
        }
    }

    private void Count(double amount, Instant now)
    {
        if (now >= _windows[_current].Start + windows.SizeMs)
        {
            _current = (_current + 1) % _windows.Length;
            _windows[_current] = new Window { Start = now };
        }

        _windows[_current].Amount += amount;
        _windows[_current].Last = now;
    }

    /// <summary>The time until the recorded amount plus <paramref name="more"/> is within the limit.</summary>
    private int Wait(double more, Instant now)
    {
        var (amount, elapsedMs) = Sum(now);
        var waitMs = ((amount + more) * 1000 / Limit) - elapsedMs;
        return (int)Math.Clamp(Math.Round(waitMs), 0, MaxThrottleMs);
    }

    private (double Amount, long ElapsedMs) Sum(Instant now)
    {
        var (amount, oldest) = (0.0, now);
        foreach (var window in _windows)
        {
            if (window.Last + (windows.Count * windows.SizeMs) <= now)
                continue;
            amount += window.Amount;
            oldest = Instant.Min(oldest, window.Start);
        }

        var elapsedMs = now.Milliseconds - oldest.Milliseconds;
        var missing = Math.Max(windows.Count - 1 - (elapsedMs / windows.SizeMs), 0);
        return (amount, Math.Max(elapsedMs + (missing * windows.SizeMs), 1));
    }

    private struct Window
    {
        public Instant Start;
        public Instant Last;
        public double Amount;
    }
}
