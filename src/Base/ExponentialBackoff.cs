namespace Millrace.Base;

/// <summary>The delays between the attempts of an operation. They double up to a maximum.</summary>
public readonly record struct ExponentialBackoff(long FirstMs, long MaxMs)
{
    /// <summary>The delay before a retry, of which the first has the number 0.</summary>
    public long DelayMs(int retry)
    {
        var doublings = Math.Clamp(retry, 0, 62);
        return FirstMs > MaxMs >> doublings ? MaxMs : FirstMs << doublings;
    }

    /// <inheritdoc cref="DelayMs"/>
    public TimeSpan Delay(int retry) => TimeSpan.FromMilliseconds(DelayMs(retry));
}
