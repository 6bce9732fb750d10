using Millrace.Core.Model;

namespace Millrace.Core.Controller.Brokers;

/// <summary>
/// Which brokers are alive, as the active controller knows from their heartbeats. It is not stored.
/// <para>1. Sessions expire on a clock that stands still while the controller is paused or cannot write, so the
/// controller does not fence brokers for heartbeats that it failed to read.</para>
/// </summary>
internal sealed class BrokerSessions(long timeoutMs, long heartbeatMs, Instant start)
{
    /// <summary>The time in which the signs of brokers that crashed together arrive.</summary>
    private const long CrashSpreadMs = 50;

    private readonly SortedDictionary<int, Session> _sessions = [];
    private Instant _lastSeen = start;
    private long _clock;

    /// <summary>Advances the clock. Of a long gap between two calls, only a quarter of the timeout counts.</summary>
    public void Advance(Instant now)
    {
        _clock += Math.Clamp(now.Milliseconds - _lastSeen.Milliseconds, 0, Math.Max(1, timeoutMs / 4));
        _lastSeen = now;
    }

    /// <summary>Starts the session of a broker that has just registered.</summary>
    public void Start(int broker) =>
        _sessions[broker] = new Session { ExpiresAt = _clock + timeoutMs, HeardAt = _clock };

    /// <summary>Starts the session of a broker that only the former controller has heard.</summary>
    public void Inherit(int broker, long limitMs) =>
        _sessions[broker] = new Session { ExpiresAt = _clock + Math.Min(timeoutMs, limitMs) };

    /// <summary>Renews or starts a session, and notes the metadata offset that the broker has applied.</summary>
    public void Renew(int broker, long metadataOffset, Responsiveness responsiveness)
    {
        if (!_sessions.TryGetValue(broker, out var session))
            _sessions[broker] = session = new Session();
        session.ExpiresAt = _clock + timeoutMs;
        session.HeardAt = _clock;
        session.IsSuspected = false;
        session.Responsiveness = responsiveness;
        session.MetadataOffset = metadataOffset;
    }

    public void End(int broker) => _sessions.Remove(broker);

    /// <summary>Ends the session of a process whose successor has appeared. What it has reported stays known.</summary>
    public void Expire(int broker) => _sessions.GetValueOrDefault(broker)?.ExpiresAt = _clock;

    /// <summary>Ends a session in a moment, unless a heartbeat shows that the process is alive.</summary>
    public void SuspectCrash(int broker)
    {
        if (!_sessions.TryGetValue(broker, out var session))
            return;
        session.ExpiresAt = Math.Min(session.ExpiresAt, _clock + CrashSpreadMs);
        session.IsSuspected = true;
    }

    /// <summary>
    /// Whether a broker whose session lasts seems to have crashed, or has been silent since about when another died.
    /// </summary>
    public bool MayHaveDiedWith(int broker, int dead)
    {
        if (!IsAlive(broker))
            return false;
        var slackMs = 2 * heartbeatMs;
        var diedAt = _sessions.GetValueOrDefault(dead)?.HeardAt ?? 0;
        return _sessions[broker] is not { IsSuspected: false, HeardAt: { } heardAt }
            || (heardAt < _clock - slackMs && heardAt <= diedAt + slackMs);
    }

    /// <summary>The metadata offset that the broker last reported; -1 if this controller has heard none.</summary>
    public long MetadataOffset(int broker) => _sessions.GetValueOrDefault(broker)?.MetadataOffset ?? -1;

    public bool IsAlive(int broker) => _sessions.TryGetValue(broker, out var session) && session.ExpiresAt > _clock;

    /// <summary>Whether the broker has just reported that nothing holds it up.</summary>
    public bool IsResponsive(int broker) => IsAlive(broker)
        && _sessions[broker] is { IsSuspected: false, Responsiveness: Responsiveness.Normal } session
        && session.HeardAt >= _clock - (2 * heartbeatMs);

    /// <summary>The offset of the records that took a stopping broker's partitions: that of the first call.</summary>
    public long HandoverOffset(int broker, long lastOffset) => _sessions[broker].HandoverOffset ??= lastOffset;

    public bool HasApplied(int broker, long offset) =>
        _sessions.TryGetValue(broker, out var session) && session.MetadataOffset >= offset;

    private sealed class Session
    {
        public long ExpiresAt { get; set; }

        public long? HeardAt { get; set; }

        public bool IsSuspected { get; set; }

        public Responsiveness Responsiveness { get; set; }

        public long MetadataOffset { get; set; } = -1;

        public long? HandoverOffset { get; set; }
    }
}
