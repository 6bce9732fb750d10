using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Sources;
using Millrace.Connect.Transforms;
using Millrace.Schemas.Json;

namespace Millrace.Connect.Cdc.Snapshots;

/// <summary>
/// The rows that the stream has changed since a query began. The query sees everything before the window, and its
/// result is published after everything that it may have seen. So a row that is not in the window is current then, and
/// for any other the stream has published the current version.
/// </summary>
/// <param name="schema">The qualifier of the table that is being read.</param>
/// <param name="name">Its name.</param>
internal sealed class ChunkWindow(string schema, string name)
{
    private const int MaxKeys = 500_000;

    /// <summary>For each changed row, whether one of its events had all values.</summary>
    private readonly Dictionary<UInt128, bool> _changed = [];
    private readonly JsonOutput _key = new();
    private HashSet<UInt128>? _chunk;

    /// <summary>Set for a sweep, which needs the keys of the records of all tables instead.</summary>
    public RecordPipeline? Pipeline { get; init; }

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
        if (Pipeline is not null)
        {
            if (change.Operation is Operation.Create or Operation.Update)
                _changed[RecordKeyOf(table, change)] = true;
            return;
        }

        if (IsBroken || table.Table != name || table.Schema != schema)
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

    private UInt128 RecordKeyOf(TableSchema table, RowChange change)
    {
        _key.Clear();
        table.WriteKeyPayload(change.After, BeforeKind.None, change.Before, _key);
        return SweptKeys.Digest(Pipeline!.Locate(table.Topic, new Payload(table.KeySchema, _key.Since(0)), out _).Key);
    }
}
