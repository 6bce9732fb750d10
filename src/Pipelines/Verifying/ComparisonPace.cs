namespace Millrace.Pipelines.Verifying;

/// <summary>
/// Keeps work within a share of the time. One session uses at most one core, so that also bounds the share of a core.
/// The work comes in turns of a second or two, because connecting costs more than a slice. Owned by one task.
/// </summary>
/// <param name="share">Above 0 and up to 1.</param>
internal sealed class ComparisonPace(TimeProvider time, double share)
{
    private static readonly TimeSpan MinCredit = TimeSpan.FromSeconds(1), MaxCredit = TimeSpan.FromSeconds(2);

    private TimeSpan _credit = MaxCredit;
    private (long Since, TimeSpan Length) _rest;
    private long _since = time.GetTimestamp();

    /// <summary>How long a turn may work now. A turn that has taken longer leaves a debt.</summary>
    public TimeSpan Credit =>
        _credit + (time.GetElapsedTime(_since) * share) is var earned && earned < MaxCredit ? earned : MaxCredit;

    public bool IsDue => Credit >= MinCredit && time.GetElapsedTime(_rest.Since) >= _rest.Length;

    public void Charge(TimeSpan work) => (_credit, _since) = (Credit - work, time.GetTimestamp());

    /// <summary>Delays the next turn, whatever the credit is.</summary>
    public void Rest(TimeSpan rest) => _rest = (time.GetTimestamp(), rest);
}
