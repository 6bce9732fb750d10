using System.Collections;
using Millrace.Connect.Postgres.Sessions;

namespace Millrace.Connect.Postgres.Snapshots;

/// <summary>
/// A bitmap of which of the last sixteen million transactions were published since the connector started. Used only
/// during a turn at the stream's head.
/// </summary>
internal sealed class PublishedTransactions(uint next)
{
    private const uint Size = 1 << 24;
    private readonly BitArray _published = new((int)Size);
    private readonly uint _first = next;
    private uint _next = next;

    public void Add(uint transaction)
    {
        if (TransactionSnapshot.Precedes(transaction, _next - Size))
            return;
        for (; !TransactionSnapshot.Precedes(transaction, _next); _next++)
            _published[(int)(_next % Size)] = false;
        _published[(int)(transaction % Size)] = true;
    }

    /// <summary>Whether a transaction was published, or is too old to be tracked.</summary>
    public bool MayHold(uint transaction)
    {
        if (TransactionSnapshot.Precedes(transaction, _first)
            || TransactionSnapshot.Precedes(transaction, _next - Size))
            return true;
        return TransactionSnapshot.Precedes(transaction, _next) && _published[(int)(transaction % Size)];
    }
}
