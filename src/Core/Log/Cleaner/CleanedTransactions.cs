using System.Buffers.Binary;
using Millrace.Core.Log.Segments;
using Millrace.Protocol.Records;

namespace Millrace.Core.Log.Cleaner;

/// <summary>
/// Tracks a log's transactions from its first batch on, given the list of aborted ones. Determines whether a data batch
/// is aborted and whether a marker's transaction has any data left. Owned by one pass over one log.
/// 1. Every batch it sees is below the last stable offset, so every transaction is decided.
/// </summary>
internal sealed class CleanedTransactions
{
    private const short Abort = 0;
    private const short Commit = 1;

    private readonly Queue<AbortedTransaction> _ahead = [];
    private readonly Dictionary<long, AbortedTransaction> _aborted = [];
    private readonly HashSet<long> _withData = [];

    /// <param name="aborted">The aborted transactions that extend to or past the first batch.</param>
    public CleanedTransactions(IEnumerable<AbortedTransaction> aborted) => Add(aborted);

    /// <summary>Adds those that extend to or past the next batch. Some may be known already.</summary>
    public void Add(IEnumerable<AbortedTransaction> aborted)
    {
        foreach (AbortedTransaction transaction in aborted.OrderBy(transaction => transaction.FirstOffset))
            _ahead.Enqueue(transaction);
    }

    /// <summary>True if the batch belongs to an aborted transaction.</summary>
    public bool OnData(scoped in RecordBatch batch)
    {
        Enter(batch.LastOffset);
        if (!batch.IsTransactional)
            return false;
        _withData.Add(batch.ProducerId);
        return _aborted.TryGetValue(batch.ProducerId, out AbortedTransaction aborted)
            && batch.LastOffset < aborted.LastOffset;
    }

    /// <summary>
    /// True if no data of the marker's transaction was seen, so that the marker can eventually be removed. Otherwise,
    /// for an abort, <paramref name="remaining"/> is the entry that the transaction index must keep.
    /// </summary>
    public bool OnMarker(scoped in RecordBatch batch, out AbortedTransaction? remaining)
    {
        remaining = null;
        Enter(batch.LastOffset);
        if (TypeOf(batch) is not { } type)
            return true;
        if (type is not (Abort or Commit))
            return false;
        bool hasData = _withData.Remove(batch.ProducerId);
        if (type == Abort && _aborted.Remove(batch.ProducerId, out AbortedTransaction aborted) && hasData)
            remaining = aborted;
        return !hasData;
    }

    public static bool IsCommit(scoped in RecordBatch marker) => TypeOf(marker) == Commit;

    /// <summary>Returns null for an emptied batch.</summary>
    private static short? TypeOf(scoped in RecordBatch marker)
    {
        RecordEnumerator records = marker.Records(marker.RecordBytes);
        if (!records.MoveNext())
            return null;
        ReadOnlySpan<byte> key = records.Current.Key;
        return key.Length < 2 * sizeof(short) ? (short)-1 : BinaryPrimitives.ReadInt16BigEndian(key[2..]);
    }

    private void Enter(long offset)
    {
        while (_ahead.TryPeek(out AbortedTransaction next) && next.FirstOffset <= offset)
        {
            _ahead.Dequeue();
            _aborted[next.ProducerId] = next;
        }
    }
}
