using Millrace.Connect.Postgres.Sessions;

namespace Millrace.Connect.Postgres.Replication;

/// <summary>Returns each position a fixed time after it was first seen. Owned by one task.</summary>
internal sealed class DelayedPositions(TimeSpan delay)
{
    private readonly Queue<(Lsn Position, long DueMs)> _waiting = new();
    private Lsn _last;
    private Lsn _due;

    /// <summary>Notes the present position, and returns the latest one that is old enough; 0 if none is.</summary>
    public Lsn Next(Lsn position, long nowMs)
    {
        if (position > _last)
            _waiting.Enqueue((_last = position, nowMs + (long)delay.TotalMilliseconds));
        while (_waiting.TryPeek(out var oldest) && oldest.DueMs <= nowMs)
            _due = _waiting.Dequeue().Position;
        return _due;
    }
}
