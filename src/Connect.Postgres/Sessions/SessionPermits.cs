using System.Diagnostics;

namespace Millrace.Connect.Postgres.Sessions;

/// <summary>
/// Decides which sessions of a budget may be open. Thread-safe. Invariants:
/// 1. A permit is granted only within its limit. WAL senders do not count, as in PostgreSQL's own limits.
/// 2. Reads and snapshots leave <see cref="Reserved"/> connections, so that they cannot stop the capture or a command.
/// 3. Requests that fit are granted in their order.
/// </summary>
internal sealed class SessionPermits
{
    /// <summary>The capture's own session, and one for its watches and for short queries.</summary>
    private const int Reserved = 2;

    private readonly Lock _lock = new();
    private readonly List<SessionPermit> _permits = [];

    /// <summary>The granted and the waiting ones.</summary>
    public List<SessionPermit> All
    {
        get
        {
            lock (_lock)
                return [.. _permits];
        }
    }

    /// <summary>Whether closing an idle session would let a waiting one begin.</summary>
    public bool IsExhausted
    {
        get
        {
            lock (_lock)
                return _permits.Exists(permit => !permit.IsGranted && LeavesReserve(permit));
        }
    }

    private IEnumerable<SessionPermit> Counted => _permits.Where(permit => permit.IsGranted && !permit.IsSender);

    public SessionPermit Request(PostgresEndpoint endpoint, string name, int limit)
    {
        var permit = new SessionPermit(this, name, endpoint.Use, limit) { IsSender = endpoint.Replicates };
        lock (_lock)
        {
            _permits.Add(permit);
            Grant();
        }
        return permit;
    }

    public void Release(SessionPermit permit)
    {
        lock (_lock)
        {
            _permits.Remove(permit);
            Grant();
        }
    }

    private void Grant()
    {
        foreach (var permit in _permits.Where(permit => !permit.IsGranted))
        {
            if (permit.IsSender || (Counted.Count() < permit.Limit && LeavesReserve(permit)))
                permit.Granted.SetResult();
        }
    }

    private bool LeavesReserve(SessionPermit permit) => permit.Use == SessionUse.Control
        || Counted.Count(other => other.Use != SessionUse.Control) < permit.Limit - Reserved;
}

/// <summary>The request for one session, and then the right to keep it open. It may be disposed twice.</summary>
/// <param name="name">The session's application name.</param>
internal sealed class SessionPermit(SessionPermits owner, string name, SessionUse use, int limit) : IDisposable
{
    private readonly long _requestedAt = Stopwatch.GetTimestamp();

    public string Name => name;

    public SessionUse Use => use;

    public int Limit => limit;

    public bool IsSender { get; init; }

    public TaskCompletionSource Granted { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public bool IsGranted => Granted.Task.IsCompleted;

    /// <summary>Whether the server has accepted the session too.</summary>
    public bool IsOpen { get; set; }

    public TimeSpan Age => Stopwatch.GetElapsedTime(_requestedAt);

    public void Dispose() => owner.Release(this);
}
