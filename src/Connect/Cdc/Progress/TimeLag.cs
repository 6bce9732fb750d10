namespace Millrace.Connect.Cdc.Progress;

/// <summary>
/// Computes how long ago the server's log ended at the connector's position, from periodic samples of the log end.
/// Pure. Not thread-safe.
/// </summary>
/// <param name="covers">Whether the first position is at the second or after it.</param>
internal sealed class TimeLag<TPosition>(Func<TPosition, TPosition, bool> covers)
{
    private const int MaxSamples = 4096;
    private List<(TPosition End, long AtMs)> _samples = [];
    private long _spacingMs;

    /// <summary>Records a sample of the server's log end.</summary>
    public void Seen(TPosition end, long nowMs)
    {
        if (_samples.Count == 0)
            _spacingMs = 0;
        else if (covers(_samples[^1].End, end) || nowMs - _samples[^1].AtMs < _spacingMs)
            return;
        _samples.Add((end, nowMs));
        if (_samples.Count <= MaxSamples)
            return;
        _samples = [.. _samples.Where((_, at) => at % 2 == 0)];
        _spacingMs = _samples[1].AtMs - _samples[0].AtMs;
    }

    /// <summary>Returns the lag; zero if the position has reached the last sample.</summary>
    public double Seconds(TPosition position, long nowMs)
    {
        _samples.RemoveAll(sample => covers(position, sample.End));
        return _samples.Count == 0 ? 0 : (nowMs - _samples[0].AtMs) / 1000.0;
    }
}
