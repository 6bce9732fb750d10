namespace Millrace.Core.Log.Segments;

/// <summary>
/// The byte ranges of a segment file whose checksums have been verified since it was opened. Thread-safe.
/// 1. A range is added only after all its batches proved valid.
/// 2. At most <see cref="MaxRanges"/> ranges are kept; an evicted range is verified again.
/// </summary>
internal sealed class VerifiedRanges
{
    private const int MaxRanges = 16;

    private readonly Lock _lock = new();
    private readonly List<(long From, long To)> _ranges = [];

    /// <summary>
    /// The end of the verified range that contains a position; the position itself if it is unverified.
    /// </summary>
    public long EndFrom(long position)
    {
        lock (_lock)
        {
            foreach ((long from, long to) in _ranges)
            {
                if (from <= position && position < to)
                    return to;
            }
        }

        return position;
    }

    public void Add(long from, long to)
    {
        if (from >= to)
            return;
        lock (_lock)
        {
            for (int i = _ranges.Count - 1; i >= 0; i--)
            {
                if (_ranges[i].From > to || _ranges[i].To < from)
                    continue;
                from = Math.Min(from, _ranges[i].From);
                to = Math.Max(to, _ranges[i].To);
                _ranges.RemoveAt(i);
            }

            if (_ranges.Count == MaxRanges)
                _ranges.RemoveAt(0);
            _ranges.Add((from, to));
        }
    }

    public void Clear()
    {
        lock (_lock)
            _ranges.Clear();
    }
}
