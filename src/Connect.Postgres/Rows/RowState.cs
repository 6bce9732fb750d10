using System.Globalization;
using System.Text.Json;
using Millrace.Base;
using Millrace.Connect.Cdc;
using Millrace.Connect.Postgres.Rows.Io;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Tables;
using Millrace.Protocol.Encryption;

namespace Millrace.Connect.Postgres.Rows;

/// <summary>
/// The latest version of each row of the tables in row.state.include.list, so that a change can be published as under
/// REPLICA IDENTITY FULL. Used during a turn at the stream's head, or before the first. Invariants:
/// 1. Each stored row reflects exactly the source transactions before <see cref="Position"/>.
/// 2. The topics contain every change before that position.
/// 3. Only that position is confirmed to the server, so that it can resend what is missing here.
/// 4. Rows that a snapshot read are stored before the topics record them as read.
/// </summary>
internal sealed class RowState : IDisposable
{
    public const int StoreIntervalMs = 1000;

    private const string PositionFact = "position";
    private const string SourceFact = "source";
    private const string TableFact = "table ";
    private readonly RowStore _store;
    private readonly string _source;
    private readonly Action<Lsn> _stored;
    private readonly Dictionary<uint, RowLayout> _layouts = [];
    private readonly Dictionary<uint, KeptTable> _streamed = [];
    private Row _before = new();
    private byte[] _oldKey = new byte[256];
    private byte[] _key = new byte[256];
    private byte[] _old = new byte[4096];
    private byte[] _row = new byte[4096];

    /// <param name="path">The file.</param>
    /// <param name="keys">Encrypt the file; null leaves it unencrypted.</param>
    /// <param name="source">Identifies the database and the slot. Rows from another source are ignored.</param>
    /// <param name="stored">Called with each position after it is stored.</param>
    public RowState(string path, MasterKeys? keys, string source, Action<Lsn> stored)
    {
        (_source, _stored) = (source, stored);
        _store = new RowStore(path, keys);
        var facts = _store.Facts();
        if (facts.GetValueOrDefault(SourceFact) != source)
            return;
        Position = Reached = Lsn.Parse(facts[PositionFact]);
        foreach (var (name, value) in facts.Where(f => f.Key.StartsWith(TableFact, StringComparison.Ordinal)))
            _layouts[uint.Parse(name[TableFact.Length..], CultureInfo.InvariantCulture)] =
                JsonSerializer.Deserialize<RowLayout>(value)!;
    }

    /// <summary>The LSN up to which changes are on stable storage; zero if the store is empty.</summary>
    public Lsn Position { get; private set; }

    /// <summary>The LSN up to which changes have been applied.</summary>
    public Lsn Reached { get; private set; }

    /// <summary>When the applied changes are due to be stored, as an Environment.TickCount64 value.</summary>
    public long StoreAt { get; private set; } = long.MaxValue;

    /// <summary>Deletes all rows and restarts at the position.</summary>
    public void Reset(Lsn position)
    {
        _store.Clear();
        _store.Set(SourceFact, _source);
        _layouts.Clear();
        _streamed.Clear();
        Position = default;
        Reached = position;
        Store();
    }

    public bool Knows(uint relation) => _layouts.ContainsKey(relation);

    /// <summary>Forgets the rows of all other tables.</summary>
    public void Retain(IReadOnlySet<uint> tables)
    {
        foreach (var relation in _layouts.Keys.Where(t => !tables.Contains(t)).ToList())
            Drop(relation);
    }

    /// <summary>Forgets the rows of a table of which changes before a position are missing.</summary>
    public void Forget(uint relation, Lsn end)
    {
        if (!_layouts.TryGetValue(relation, out var layout))
            return;
        _store.Clear(RowKeys.OfTable(relation));
        Set(relation, layout with { Since = end });
    }

    public void Drop(uint relation)
    {
        _streamed.Remove(relation);
        if (!_layouts.Remove(relation))
            return;
        _store.Clear(RowKeys.OfTable(relation));
        _store.Set($"{TableFact}{relation}", null);
    }

    /// <summary>Handles a Relation message. A null shape means that the table's rows are not stored.</summary>
    public void Describe(uint relation, TableSchema schema, TableShape? shape)
    {
        if (shape is not null && Table(relation, schema, shape) is { } table)
            _streamed[relation] = table;
        else
            Drop(relation);
    }

    /// <summary>Returns the codec for rows of a table with this shape; null if they cannot be stored.</summary>
    public KeptTable? Table(uint relation, TableSchema schema, TableShape shape)
    {
        if (schema.OldKey.Count == 0)
            return null;
        var known = _layouts.GetValueOrDefault(relation);
        var isRewritten = false;
        if (known is not null && !known.Fits(shape) && shape.Seen < known.Shape.Seen)
            return null; // The shape predates the table's current one.
        var layout = known is null ? RowLayout.Of(shape)
            : known.Fits(shape) ? known : known.Next(shape, out isRewritten);
        var table = new KeptTable(relation, schema, layout);
        var hasNewKey = known is null || !table.Key.SequenceEqual(known.Key);
        if (isRewritten || hasNewKey)
            _store.Clear(RowKeys.OfTable(relation));
        if (layout != known || hasNewKey)
            Set(relation, layout with { Key = table.Key });
        return table;
    }

    /// <summary>
    /// Adds the full old row to a change if it is known, as under REPLICA IDENTITY FULL, and stores the new row.
    /// </summary>
    /// <param name="relation">The table.</param>
    /// <param name="change">The change.</param>
    /// <param name="commit">Where its transaction committed.</param>
    public void Apply(uint relation, RowChange change, Lsn commit)
    {
        if (!_streamed.TryGetValue(relation, out var table))
            return;
        if (change.Operation == Operation.Truncate)
        {
            _store.Clear(RowKeys.OfTable(relation));
            return;
        }
        var isCertain = table.IsCertain && commit >= table.Since;
        ReadOnlySpan<byte> oldKey = default;
        var (length, isWhole) = (-1, false);
        if (change.Operation != Operation.Create)
        {
            var (row, other) = change.BeforeKind == BeforeKind.None
                ? (change.After, change.Before) : (change.Before, change.After);
            oldKey = table.KeyOf(row, other, ref _oldKey);
            length = isCertain ? _store.Get(oldKey, ref _old) : -1;
            isWhole = length >= 0 && table.Read(ref _old, length, _before);
        }
        if (change.Operation != Operation.Delete)
        {
            var key = table.KeyOf(change.After, change.Before, ref _key);
            if (isCertain)
                _store.Put(key, table.Write(change.After, length >= 0 ? _before : null, ref _row));
            else
                _store.Delete(key);
            if (key.SequenceEqual(oldKey))
                oldKey = default;
        }
        if (!oldKey.IsEmpty)
            _store.Delete(oldKey);
        if (!isWhole)
            return;
        (change.Before, _before) = (_before, change.Before);
        change.BeforeKind = BeforeKind.Full;
    }

    /// <summary>Stores a snapshot row that is current as of the transactions applied so far.</summary>
    public void Put(KeptTable table, Row row)
    {
        if (table.IsCertain)
            _store.Put(table.KeyOf(row, null, ref _key), table.Write(row, null, ref _row));
    }

    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> row) => _store.Put(key, row);

    /// <summary>
    /// Completes a row that changed after a snapshot read it: values that no change supplied come from the snapshot.
    /// </summary>
    public void Complete(KeptTable table, Row read)
    {
        if (!table.IsCertain)
            return;
        var key = table.KeyOf(read, null, ref _key);
        if (_store.Get(key, ref _old) is var length and >= 0 && !table.Read(ref _old, length, _before))
            _store.Put(key, table.Write(_before, read, ref _row));
    }

    /// <summary>Records that all changes before the position are applied. Call between transactions.</summary>
    public void Reach(Lsn position)
    {
        if (position <= Reached)
            return;
        Reached = position;
        if (StoreAt == long.MaxValue)
            StoreAt = Environment.TickCount64 + StoreIntervalMs;
    }

    /// <summary>Commits the applied changes to disk. The topics must already contain them.</summary>
    public void Store()
    {
        Invariant.That(Position <= Reached);
        _store.Set(PositionFact, Reached.ToString());
        _store.Commit();
        Position = Reached;
        StoreAt = long.MaxValue;
        _stored(Position);
    }

    public void Dispose() => _store.Dispose();

    private void Set(uint relation, RowLayout layout)
    {
        _layouts[relation] = layout;
        _store.Set($"{TableFact}{relation}", JsonSerializer.Serialize(layout));
        if (_streamed.TryGetValue(relation, out var table))
            _streamed[relation] = new KeptTable(relation, table.Schema, layout);
    }
}
