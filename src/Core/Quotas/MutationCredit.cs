using Millrace.Core.Model;

namespace Millrace.Core.Quotas;

/// <summary>
/// A token bucket for the partitions that a client may create or delete (KIP-599). It refills by the limit each second,
/// up to the total of all windows. It may go negative once; further mutations are then rejected until it recovers.
/// <para>Owned by <see cref="ClientQuotas"/>. Thread-safe.</para>
/// </summary>
internal sealed class MutationCredit(QuotaWindows windows) : Limited
{
    private readonly Lock _gate = new();
    private double _left = double.MaxValue;
    private Instant _at;

    /// <summary>Returns whether the client may mutate this many partitions now, and its throttle time.</summary>
    /// <param name="partitions">The number of partitions created or deleted.</param>
    /// <param name="now">The current time.</param>
    /// <param name="isStrict">False for a client that cannot handle a quota error; it is throttled afterwards.</param>
    /// <param name="waitMs">The time until the bucket is no longer negative.</param>
    public bool TryTake(int partitions, Instant now, bool isStrict, out int waitMs)
    {
        lock (_gate)
        {
            var capacity = Limit * windows.Count * windows.SizeMs / 1000;
            _left = Math.Min(capacity, _left + (Limit * (now.Milliseconds - _at.Milliseconds) / 1000));
            _at = now;
            var isAllowed = _left >= 0 || !isStrict;
            var isToWait = !isAllowed || !isStrict;
            if (isAllowed)
                _left -= partitions;
            waitMs = isToWait ? (int)Math.Clamp(Math.Round(-_left * 1000 / Limit), 0, int.MaxValue) : 0;
            return isAllowed;
        }
    }
}
