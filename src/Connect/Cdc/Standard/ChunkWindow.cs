using Millrace.Connect.Cdc.Verification;
using Millrace.Schemas.Json;

namespace Millrace.Connect.Cdc.Standard;

/// <summary>
/// The rows that the stream has changed since a query began. The query sees everything before the window, and its
/// result is published after everything that it may have seen. So a row that is not in the window is current then, and
/// for any other the stream has published the current version.
/// </summary>
/// <param name="name">The full name of the table that is being read.</param>
internal sealed class ChunkWindow(string name)
{
    private const int MaxKeys = 500_000;

    /// <summary>For each changed row, whether one of its events had all values.</summary>
    private readonly Dictionary<UInt128, bool> _changed = [];
    private readonly JsonOutput _key = new();
    private HashSet<UInt128>? _chunk;

    /// <summary>Whether the query's result cannot be used.</summary>
    public bool IsBroken { get; private set; }

    /// <summary>Identifies a row by its JSON, because the stream and a query may encode a value differently.</summary>
    public static UInt128 KeyOf(TableSchema table, Row row, Row? other, JsonOutput buffer)
    {
        buffer.Clear();
        foreach (var column in table.Identity.Count > 0 ? table.Identity : table.Keys)
        {
            var holder = row.Kind(column.Index) == ValueKind.Unchanged && other is not null ? other : row;
            if (holder.Kind(column.Index) == ValueKind.Text)
                column.Type.Write(holder.Text(column.Index), buffer);
            buffer.Raw((byte)',');
        }

        return RowDigests.Of(buffer.Written);
    }

    public bool HasChanged(UInt128 key) => _changed.ContainsKey(key);

    /// <summary>Whether the stream has changed a row without publishing all of its values.</summary>
    public bool IsPartial(UInt128 key) => _changed.TryGetValue(key, out var isWhole) && !isWhole;

    /// <summary>From now on only these rows matter, which bounds the memory while the stream catches up.</summary>
    public void Narrow(IEnumerable<UInt128> keys) => _chunk = [.. keys];

    /// <summary>Notes a change that the stream has published.</summary>
    public void Changed(TableSchema table, RowChange change)
    {
        if (IsBroken || !IsRead(table))
            return;
        if (change.Operation == Operation.Truncate || (_chunk is null && _changed.Count > MaxKeys))
        {
            IsBroken = true;
            return;
        }

        var isDelete = change.Operation == Operation.Delete;
        var key = isDelete ? default : KeyOf(table, change.After, change.Before, _key);
        if (change.BeforeKind != BeforeKind.None && KeyOf(table, change.Before, change.After, _key) is var old
            && old != key)
            Note(old, isWhole: true);
        if (!isDelete)
            Note(key, table.Columns.All(column => change.After.Kind(column.Index) != ValueKind.Unchanged));
    }

    private void Note(UInt128 key, bool isWhole)
    {
        if (_chunk?.Contains(key) != false)
            _changed[key] = isWhole || _changed.GetValueOrDefault(key);
    }

    /// <summary>Compares the names without joining them, because it runs for each change of the stream.</summary>
    private bool IsRead(TableSchema table) => name.Length == table.Schema.Length + 1 + table.Table.Length
        && name[table.Schema.Length] == '.'
        && name.StartsWith(table.Schema, StringComparison.Ordinal)
        && name.EndsWith(table.Table, StringComparison.Ordinal);
}
