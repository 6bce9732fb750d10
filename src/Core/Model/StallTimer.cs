namespace Millrace.Core.Model;

/// <summary>How promptly a node's disks and its metadata advance, in rising order. Heartbeats carry the number.
/// </summary>
internal enum Responsiveness : sbyte
{
    Normal = 0,

    /// <summary>Work has recently waited for a quarter of the timeout, so the node is no better than a stalled one.
    /// </summary>
    Slow = 1,

    /// <summary>A stall has ended a moment ago, and the next may have begun.</summary>
    Recovering = 2,

    /// <summary>Work has waited for the whole timeout, and still waits.</summary>
    Stalled = 3,
}

/// <summary>
/// Times work that runs on another thread, from frequent observations. Pure.
/// 1. Of a long gap between two observations only a little counts, so a paused or starved process is not stalled.
/// </summary>
internal sealed class StallTimer(long timeoutMs)
{
    /// <summary>The value of an observation while no work runs.</summary>
    public const long Idle = 0;

    public const int MaxStepMs = 250;

    private Instant _observedAt;
    private long _work;
    private long _clock;
    private long _slowUntil;
    private long _recoveringUntil;

    /// <summary>For how long the same work has been observed.</summary>
    public long WaitedMs { get; private set; }

    public Responsiveness State => WaitedMs >= timeoutMs ? Responsiveness.Stalled
        : _clock < _recoveringUntil ? Responsiveness.Recovering
        : _clock < _slowUntil ? Responsiveness.Slow
        : Responsiveness.Normal;

    /// <param name="work">A number that changes whenever the work advances, or <see cref="Idle"/>.</param>
    /// <param name="now">The time of a steady clock.</param>
    public void Observe(long work, Instant now)
    {
        var stepMs = Math.Clamp(now.Milliseconds - _observedAt.Milliseconds, 0, MaxStepMs);
        WaitedMs = work != Idle && work == _work ? WaitedMs + stepMs : 0;
        _observedAt = now;
        _work = work;
        _clock += stepMs;

        // A state outlasts the timeout, so that one slow flush after another never looks like a recovery.
        var heldUntil = _clock + (timeoutMs * 5 / 4);
        if (WaitedMs >= timeoutMs / 4)
            _slowUntil = heldUntil;
        if (WaitedMs >= timeoutMs)
            _recoveringUntil = heldUntil;
    }
}
