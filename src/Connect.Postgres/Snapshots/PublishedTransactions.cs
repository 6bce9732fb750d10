using System.Collections;
using Millrace.Connect.Postgres.Sessions;

namespace Millrace.Connect.Postgres.Snapshots;

/// <summary>
/// A bitmap of which of the last sixteen million transactions were published since the connector started. It grows
/// with them, up to 2 MiB. Used only during a turn at the stream's head.
/// </summary>
internal sealed class PublishedTransactions(uint next)
{
    private const uint Size = 1 << 24;
    private const int GrowthFactor = 2;
    private readonly BitArray _published = new(1 << 10);
    private readonly uint _first = next;
    private uint _next = next;

    public void Add(uint transaction)
    {
        if (TransactionSnapshot.Precedes(transaction, _next - Size))
            return;
        for (; !TransactionSnapshot.Precedes(transaction, _next); _next++)
        {
            while (_published.Length <= PlaceOf(_next))
                _published.Length *= GrowthFactor;
            _published[PlaceOf(_next)] = false;
        }
        if (!TransactionSnapshot.Precedes(transaction, _first))
            _published[PlaceOf(transaction)] = true;
    }

    /// <summary>Whether a transaction was published, or is too old to be tracked.</summary>
    public bool MayHold(uint transaction)
    {
        if (TransactionSnapshot.Precedes(transaction, _first)
            || TransactionSnapshot.Precedes(transaction, _next - Size))
            return true;
        return TransactionSnapshot.Precedes(transaction, _next) && _published[PlaceOf(transaction)];
    }

    private int PlaceOf(uint transaction) => (int)((transaction - _first) % Size);
}
