using Millrace.Base;
using Millrace.Connect.Cdc;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Snapshots;

namespace Millrace.Connect.Postgres.Incremental;

/// <summary>
/// Merges an incremental snapshot's rows into the stream at a position where they agree with the streamed changes.
/// Pure; created between two transactions, and used only during a turn at the stream's head. A transaction may be
/// streamed before queries see it, while its commit waits for a standby. Visibility therefore comes from the query's
/// snapshot, not from an LSN. Invariants:
/// 1. When a row is published, the chunk's query saw every streamed transaction that changed it.
/// 2. No transaction that the query saw is streamed after the row.
/// </summary>
/// <param name="published">The transactions published earlier, whose changes this window has not seen.</param>
internal sealed class SnapshotWindow(PublishedTransactions published)
{
    private const int MaxChanges = 500_000;
    private readonly Dictionary<uint, HashSet<byte[]>> _changes = [];
    private HashSet<uint>? _earlier;
    private int _count;

    /// <summary>The chunk that waits for its position.</summary>
    public SnapshotChunk? Chunk { get; private set; }

    /// <summary>Transactions that may have been streamed before the window was made and that queries don't see yet.
    /// </summary>
    public IReadOnlyCollection<uint> Awaited => _earlier ?? [];

    /// <summary>
    /// Whether too many changes have accumulated. The window then accepts no chunk and must be replaced.
    /// </summary>
    public bool IsOverrun => _count > MaxChanges;

    /// <summary>Records that a streamed transaction changed a row. A table-only key means all of its rows.</summary>
    public void Changed(uint transaction, ReadOnlySpan<byte> key)
    {
        if (Chunk is not null && !Chunk.Seen.Sees(transaction))
            Chunk.Remove(key);
        if (IsOverrun)
            return;
        if (!_changes.TryGetValue(transaction, out var keys))
            _changes[transaction] = keys = new HashSet<byte[]>(RowKeys.Comparer);
        if (keys.GetAlternateLookup<ReadOnlySpan<byte>>().Add(key) && ++_count > MaxChanges)
            _changes.Clear();
    }

    /// <summary>Takes a chunk, without the rows that changed since its query; false if it must be read again.
    /// </summary>
    public bool TryAdd(SnapshotChunk chunk)
    {
        Invariant.That(Chunk is null);
        _earlier ??= [.. chunk.Seen.Running.Where(t => !_changes.ContainsKey(t) && published.MayHold(t))];
        _earlier.RemoveWhere(chunk.Seen.Sees);
        if (IsOverrun || _earlier.Count > 0)
            return false;
        foreach (var (transaction, keys) in _changes)
        {
            if (chunk.Seen.Sees(transaction))
            {
                _count -= keys.Count;
                _changes.Remove(transaction);
                continue;
            }
            foreach (var key in keys)
                chunk.Remove(key);
        }
        Chunk = chunk;
        return true;
    }

    /// <summary>
    /// Returns the chunk once the stream's <paramref name="position"/> has reached its high watermark.
    /// </summary>
    public SnapshotChunk? TakeAt(Lsn position)
    {
        if (Chunk is null || position < Chunk.High)
            return null;
        var chunk = Chunk;
        Chunk = null;
        return chunk;
    }

    /// <summary>Discards the chunk because it is no longer wanted, or its table's schema has changed.</summary>
    public void Discard() => Chunk = null;
}
