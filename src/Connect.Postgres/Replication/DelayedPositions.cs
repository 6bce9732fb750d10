using Millrace.Connect.Postgres.Sessions;

namespace Millrace.Connect.Postgres.Replication;

/// <summary>Returns each position some time after it was first seen. Used by one task at a time.</summary>
/// <param name="delay">Returns that time, which can change.</param>
internal sealed class DelayedPositions(Func<TimeSpan> delay)
{
    private readonly Queue<(Lsn Position, long SeenMs)> _waiting = new();
    private Lsn _last;
    private Lsn _due;

    /// <summary>Notes the present position, and returns the latest one that is old enough; 0 if none is.</summary>
    public Lsn Next(Lsn position, long nowMs)
    {
        // A stream that begins further back may be of another history, in which nothing later is stored.
        if (position < _last)
        {
            _waiting.Clear();
            (_last, _due) = (default, default);
        }

        if (position > _last)
            _waiting.Enqueue((_last = position, nowMs));
        var latestMs = nowMs - (long)delay().TotalMilliseconds;
        while (_waiting.TryPeek(out var oldest) && oldest.SeenMs <= latestMs)
            _due = _waiting.Dequeue().Position;
        return _due;
    }
}
