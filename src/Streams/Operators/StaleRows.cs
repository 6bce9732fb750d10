using Millrace.Streams.State;
using Millrace.Streams.Values;

namespace Millrace.Streams.Operators;

/// <summary>
/// The rows of a query's tables that may differ from their source, each with its reason. An entry stays until a record
/// replaces or deletes its row, so that readers are warned for as long as the result may be wrong.
/// </summary>
internal sealed class StaleRows
{
    private readonly StateTable _table;
    private readonly RowWriter _key = new();
    private long _count;

    public StaleRows(StateTable table)
    {
        _table = table;
        for (var entries = new Cursor(table).Seek([]); entries.MoveNext();)
            _count++;
    }

    public bool IsEmpty => _count == 0;

    /// <summary>The warning for readers; null if no row is stale.</summary>
    public string? Warning
    {
        get
        {
            if (IsEmpty)
                return null;
            var first = new Cursor(_table).Seek([]);
            first.MoveNext();
            var relation = new RowReader(first.Key).Value().Text;
            var others = _count > 1 ? $", and {_count - 1} more," : "";
            return $"a row of \"{relation}\"{others} may be out of date or wrong: "
                + System.Text.Encoding.UTF8.GetString(first.Value);
        }
    }

    /// <param name="key">The row's encoded key; empty if it is not known, so that only a truncation removes it.</param>
    public void Add(string relation, ReadOnlySpan<byte> key, string reason)
    {
        var entry = KeyOf(relation, key);
        if (!_table.TryGet(entry, out _))
            _count++;
        _table.Put(entry, System.Text.Encoding.UTF8.GetBytes(reason));
    }

    public void Remove(string relation, ReadOnlySpan<byte> key)
    {
        if (IsEmpty || !_table.TryGet(KeyOf(relation, key), out _))
            return;
        _table.Delete(_key.Span);
        _count--;
    }

    public void RemoveAll(string relation)
    {
        for (var entries = new Cursor(_table).Seek(KeyOf(relation, [])); entries.MoveNext(); entries.Delete())
            _count--;
    }

    private ReadOnlySpan<byte> KeyOf(string relation, ReadOnlySpan<byte> key) =>
        _key.Reset().Value(Datum.Of(relation)).Raw(key).Span;
}
