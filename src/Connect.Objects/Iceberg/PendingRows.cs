using Millrace.Client;
using Millrace.Connect.Objects.Columns;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Objects.Iceberg;

/// <summary>
/// The changes to a table since its last commit: appended rows, or the last change of each key. An unchanged value
/// comes from the key's earlier row. A change of the primary key is a delete and a create, so that row is then the
/// deleted one, if both records are in one partition.
/// </summary>
internal sealed class PendingRows
{
    private readonly List<Value> _appended = [];

    /// <summary>Null for a delete.</summary>
    private readonly Dictionary<UInt128, Row?> _keyed = [];

    /// <summary>The old key, as JSON, and its row, for each partition that is between the delete and the create.
    /// </summary>
    private readonly Dictionary<TopicPartition, (string? Key, Row? Row)> _moving = [];

    /// <summary>The topic whose truncate removes the table's rows before these changes; null if there is none.
    /// </summary>
    public string? TruncatedBy { get; init; }

    public bool Truncates => TruncatedBy is not null;

    public bool IsEmpty => !Truncates && _appended.Count + _keyed.Count == 0;

    /// <summary>The keys whose stored rows are replaced or deleted.</summary>
    public IEnumerable<UInt128> Keys => _keyed.Keys;

    /// <summary>Whether adding a record needs an index that knows the stored rows.</summary>
    public static bool LooksUp(SinkRecord record) => record.Kind == ChangeKind.Delete ? BeginsKeyChange(record)
        : record.Row!.Values.AsSpan().Contains(Value.Unchanged);

    public void Append(Value[] cells) => _appended.Add(Value.OfItems(cells));

    public void Delete(UInt128 key) => _keyed[key] = null;

    public void Delete(UInt128 key, Column root, SinkRecord record, RowIndex index)
    {
        // The tombstone after the delete has the header too.
        if (BeginsKeyChange(record) && _moving.GetValueOrDefault(record.Partition).Key != record.Key.Text)
            _moving[record.Partition] = (record.Key.Text, Current(key, root, index));
        _keyed[key] = null;
    }

    /// <exception cref="FieldException">A cell is unchanged, and there is no earlier row.</exception>
    public void Upsert(UInt128 key, Column root, Value[] cells, SinkRecord record, RowIndex index)
    {
        var isMoved = _moving.TryGetValue(record.Partition, out var old)
            && old.Key == Header(record, "__debezium.oldkey");
        var row = new Row(cells, key);
        if (Array.IndexOf(cells, Value.Unchanged) is var first and >= 0)
        {
            var earlier = (isMoved ? old.Row : Current(key, root, index))
                ?? throw new FieldException(root.Children[first].Name, TypedTargets.NoStoredRow);
            for (var i = first; i < cells.Length; i++)
                cells[i] = cells[i].IsUnchanged ? earlier.Cells.ElementAtOrDefault(i) : cells[i];
            row = new Row(cells, earlier.StoredKey);
        }
        _moving.Remove(record.Partition);
        _keyed[key] = row;
    }

    /// <summary>Returns the rows to write, with unchanged values read from the table.</summary>
    /// <exception cref="SinkUnavailableException">Another writer has deleted a row that has such a value.</exception>
    public async Task<IEnumerable<Value>> CompleteAsync(
        Table table, RowIndex? index, TableFiles files, CancellationToken cancellation)
    {
        var rows = _keyed.Values.OfType<Row>().ToList();
        var partial = rows.Concat(_moving.Values.Select(old => old.Row).OfType<Row>())
            .Where(row => row.Unchanged.Any()).ToList();
        var wanted = partial.SelectMany(row => row.Unchanged).Distinct().ToList();
        var stored = index is null ? [] : await index.ReadAsync(partial.Select(row => row.StoredKey),
            table.Root with { Children = [.. wanted.Select(i => table.Root.Children[i])] }, files, cancellation);
        foreach (var row in partial)
        {
            if (!stored.TryGetValue(row.StoredKey, out var cells))
                throw new SinkUnavailableException($"another writer has deleted a row of table {table.Name}");
            foreach (var i in row.Unchanged.ToList())
                row.Cells[i] = cells.At(wanted.IndexOf(i));
        }
        return _appended.Concat(rows.Select(row => Value.OfItems(row.Cells)));
    }

    /// <summary>Forgets the changes once they are committed. A change of a key may continue after that.</summary>
    public PendingRows Next()
    {
        var next = new PendingRows();
        foreach (var (partition, old) in _moving)
            next._moving[partition] = old;
        return next;
    }

    private static bool BeginsKeyChange(SinkRecord record) => Header(record, "__debezium.newkey") is not null;

    private static string? Header(SinkRecord record, string name) =>
        record.Headers.LastOrDefault(header => header.Name == name)?.Value.Text;

    private Row? Current(UInt128 key, Column root, RowIndex index)
    {
        if (_keyed.TryGetValue(key, out var pending) || Truncates || !index.Find(key).Any())
            return pending;
        return new Row([.. root.Children.Select(_ => Value.Unchanged)], key);
    }

    /// <param name="StoredKey">The key of the stored row that has the cells which are unchanged.</param>
    private sealed record Row(Value[] Cells, UInt128 StoredKey)
    {
        public IEnumerable<int> Unchanged => !Cells.AsSpan().Contains(Value.Unchanged) ? []
            : Enumerable.Range(0, Cells.Length).Where(i => Cells[i].IsUnchanged);
    }
}
