using Millrace.Connect.Cdc;
using Millrace.Connect.Postgres.Sessions;

namespace Millrace.Connect.Postgres.Snapshots;

/// <summary>
/// The ordered rows that one query read from a table, buffered until they are published. Filled by the reader, then
/// used only during turns at the stream's head.
/// </summary>
/// <param name="seen">The query's transaction snapshot.</param>
internal sealed class SnapshotChunk(TransactionSnapshot seen)
{
    private readonly Dictionary<byte[], int> _byKey = new(RowKeys.Comparer);
    private readonly List<Memory<byte>?> _rows = [];

    public TransactionSnapshot Seen { get; } = seen;

    /// <summary>The WAL end after the query; every transaction that the query saw committed before it.</summary>
    public Lsn High { get; set; }

    /// <summary>The key of the last row read; the next chunk starts after it.</summary>
    public IReadOnlyList<string> Last { get; set; } = [];

    /// <summary>The number of rows read, including those removed since.</summary>
    public int Count => _rows.Count;

    /// <summary>The size of the rows read.</summary>
    public long Bytes { get; private set; }

    /// <summary>The rows that are left, as COPY writes them.</summary>
    public IEnumerable<Memory<byte>> Rows => _rows.OfType<Memory<byte>>();

    /// <summary>Rows that were removed because they have changed.</summary>
    public List<Memory<byte>> Changed { get; } = [];

    public void Add(ReadOnlySpan<byte> key, Memory<byte> row)
    {
        _byKey[key.ToArray()] = _rows.Count;
        _rows.Add(row);
        Bytes += row.Length;
    }

    /// <summary>Removes one row, or all rows if the key identifies the whole table.</summary>
    public void Remove(ReadOnlySpan<byte> key)
    {
        if (key.Length > RowKeys.TableLength)
        {
            if (_byKey.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(key, out var at) && _rows[at] is { } row)
            {
                Changed.Add(row);
                _rows[at] = null;
            }
        }
        else if (_byKey.Count > 0 && _byKey.Keys.First().AsSpan().StartsWith(key))
        {
            for (var i = 0; i < _rows.Count; i++)
                _rows[i] = null;
        }
    }
}
