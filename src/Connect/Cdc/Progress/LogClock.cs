using Millrace.Connect.Cdc.Model;

namespace Millrace.Connect.Cdc.Progress;

/// <summary>All that a database had committed at a time is before this end of its log.</summary>
/// <param name="End">The position that the database has answered.</param>
/// <param name="AskedAtMs">A time before the question, in milliseconds since the Unix epoch; 0 if none is sure.</param>
internal sealed record LogSample(LogPosition End, long AskedAtMs)
{
    public static long NowMs => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
}

/// <summary>Says up to which time a stream has everything, from samples of the log's end. Thread-safe.</summary>
internal sealed class LogClock
{
    private const int MaxSamples = 4096;

    private readonly Lock _lock = new();
    private Queue<LogSample> _ahead = new();
    private long _reachedMs;

    public void Add(LogSample sample)
    {
        lock (_lock)
        {
            if (_ahead.Count == MaxSamples)
                _ahead = new Queue<LogSample>(_ahead.Where((_, index) => index % 2 == 0));
            _ahead.Enqueue(sample);
        }
    }

    /// <summary>The time of the last sample that the stream has reached; 0 before the first.</summary>
    public long TimeAt(LogPosition position)
    {
        lock (_lock)
        {
            while (_ahead.TryPeek(out var sample) && position.Covers(sample.End))
                _reachedMs = _ahead.Dequeue().AskedAtMs;
            return _reachedMs;
        }
    }
}
