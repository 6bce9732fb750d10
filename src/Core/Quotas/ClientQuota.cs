using Millrace.Core.Model;

namespace Millrace.Core.Quotas;

/// <summary>
/// One client's quotas; a null quota is unlimited. Clients covered by the same user quota share its rate.
/// </summary>
/// <param name="Produced">Bytes of Produce requests: <c>producer_byte_rate</c>.</param>
/// <param name="Fetched">Bytes of records: <c>consumer_byte_rate</c>.</param>
/// <param name="Worked">Percentage of a network thread's time: <c>request_percentage</c>.</param>
/// <param name="Changed">Partitions that are created and deleted: <c>controller_mutation_rate</c>.</param>
internal sealed record ClientQuota(
    QuotaRate? Produced, QuotaRate? Fetched, QuotaRate? Worked, MutationCredit? Changed = null)
{
    /// <summary>
    /// Whether a Fetch response may carry this many record bytes. If not, it is sent empty, with
    /// <paramref name="waitMs"/> as its throttle time.
    /// </summary>
    public bool TryFetch(long bytes, Instant now, out int waitMs)
    {
        waitMs = Worked?.Add(0, now) ?? 0;
        return waitMs == 0 && (Fetched is null || Fetched.TryAdd(bytes, now, out waitMs));
    }
}
