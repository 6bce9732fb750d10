using Millrace.Connect.Postgres.Sessions;

namespace Millrace.Connect.Postgres.Replication;

/// <summary>
/// Compares a stream that starts at a mark with what was read there: the marked commit, and then no change before the
/// position. Empty transactions do not count, because a server may send them one time and not the next. Pure.
/// </summary>
/// <param name="mark">The position's mark.</param>
/// <param name="confirmed">The slot's position, before which the server sends nothing.</param>
/// <param name="end">The position.</param>
internal sealed class HistoryReplay(HistoryMark mark, Lsn confirmed, Lsn end)
{
    private readonly PgOutputDecoder _decoder = new();
    private bool _awaitsMark = mark.IsCommit && mark.Lsn >= confirmed;
    private bool _isInOtherTransaction;
    private bool _hasReachedEnd = confirmed >= end;

    public bool IsDone => _hasReachedEnd || Difference is not null;

    /// <summary>What shows that the WAL is not the one that was read; null if nothing does.</summary>
    public string? Difference { get; private set; }

    /// <summary>Takes a message of pgoutput. Rows are not decoded.</summary>
    public void Take(ReadOnlyMemory<byte> message)
    {
        switch ((char)message.Span[0])
        {
            case 'B':
                _decoder.Decode(message);
                _isInOtherTransaction = _decoder.CommitLsn != mark.Lsn || _decoder.CommitMicros != mark.CommitMicros;
                _awaitsMark &= _isInOtherTransaction;
                Reach(_decoder.CommitLsn);
                break;
            case 'C':
                _decoder.Decode(message);
                _isInOtherTransaction = false;
                Reach(_decoder.EndLsn);
                break;
            case 'I' or 'U' or 'D' or 'T' or 'M' when _isInOtherTransaction:
                Difference = $"the WAL has an unread transaction at {_decoder.CommitLsn}, before the position {end}";
                break;
        }
    }

    /// <summary>Notes that the server has sent every commit before an LSN.</summary>
    public void Reach(Lsn lsn)
    {
        _hasReachedEnd |= lsn >= end;
        if (_awaitsMark && lsn > mark.Lsn)
            Difference = $"the WAL lacks the transaction that was read at {mark.Lsn}";
    }
}
