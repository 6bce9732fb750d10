namespace Millrace.Web.Ui.Parts;

/// <summary>Turns counts that a page reads on each refresh into rates. Owned by that page.</summary>
internal sealed class RateMeter<TKey>
    where TKey : notnull
{
    /// <summary>Twice the interval at which consumers commit by default.</summary>
    private static readonly TimeSpan Window = TimeSpan.FromSeconds(10);

    private readonly Dictionary<TKey, List<(long Taken, long Count)>> _samples = [];

    /// <summary>Adds a sample, and returns the growth per second. A count that falls starts afresh.</summary>
    public double Measure(TKey key, long count)
    {
        var time = TimeProvider.System;
        if (!_samples.TryGetValue(key, out var samples) || count < samples[^1].Count)
            _samples[key] = samples = [];
        samples.Add((time.GetTimestamp(), count));
        while (samples.Count > 2 && time.GetElapsedTime(samples[1].Taken) >= Window)
            samples.RemoveAt(0);
        return count == samples[0].Count ? 0
            : (count - samples[0].Count) / time.GetElapsedTime(samples[0].Taken).TotalSeconds;
    }
}
