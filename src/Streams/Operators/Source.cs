using Millrace.Streams.Planning;
using Millrace.Streams.State;
using Millrace.Streams.Values;

namespace Millrace.Streams.Operators;

/// <summary>What a record does to its relation.</summary>
internal enum ChangeKind
{
    None,

    /// <summary>Appends a row to a stream, or replaces a table's row.</summary>
    Put,
    Delete,
    Truncate,
}

/// <summary>
/// Feeds the changes of one relation to all its scans. A table keeps the row of each key, and retracts that rather than
/// what a record says came before, which may be missing or partial. A row has <see cref="Relation.AllColumns"/> and
/// then the number of the copy. A change event has no copies. If it is half of a change of key, it has the other half's
/// key there.
/// </summary>
internal sealed class Source
{
    /// <summary>Stands for a column that a change did not touch and the database did not send.</summary>
    public static readonly Datum Unchanged = Datum.Of(new Datum[1]);

    private readonly OperatorContext _context;
    private readonly StateTable _rows;
    private readonly int _rowsTable;

    /// <summary>The rows that a change of key has deleted, by their old key, until their new key is inserted.</summary>
    private readonly StateTable? _moving;
    private readonly RowWriter _key = new();
    private readonly RowWriter _value = new();
    private readonly Datum[] _before;
    private readonly int[]? _keyColumns;
    private readonly int _time;
    private readonly int _recordTime;
    private Push? _next;
    private int[] _stored = [];

    public Source(Relation relation, OperatorContext context)
    {
        Relation = relation;
        _context = context;
        _before = new Datum[WidthOf(relation)];
        _time = relation.Watermark?.Column ?? -1;
        _recordTime = RecordTimeOf(relation);
        if (relation.Key is not null)
            _keyColumns = relation.HasCopies ? [.. relation.Key, WidthOf(relation) - 1] : [.. relation.Key];
        _rowsTable = context.NextTable;
        _rows = context.NewTable(null, () => Declare($"rows of {relation.Name}"));
        if (relation is { IsDebezium: true, Key: not null })
            _moving = context.NewTable(null, () => Declare($"rows of {relation.Name} whose key is changing"));
    }

    public Relation Relation { get; }

    /// <summary>The columns that a record must provide.</summary>
    public IEnumerable<int> Needs => _stored.Union(_keyColumns ?? []);

    /// <summary>The first column that had to be NULL, because its unchanged value was never read.</summary>
    public string? UnknownColumn { get; private set; }

    /// <summary>Only a stream of change events uses it.</summary>
    public StreamHistory History => field ??= _context.NewHistory(Relation.Name);

    public static bool IsUnchanged(Datum value) => value.Kind == DatumKind.List && value.Items == Unchanged.Items;

    public static int WidthOf(Relation relation) => relation.Columns.Count + Relation.Metadata.Count + 1;

    public static int RecordTimeOf(Relation relation) => relation.Columns.Count + 2;

    public void Add(IEnumerable<int> needed, Push next)
    {
        _stored = [.. _stored.Union(needed).Union(_time < 0 ? [] : [_time]).Order()];
        _next += next;
    }

    /// <summary>Pushes a row of a table that is complete, and so needs no state.</summary>
    public void Insert(Datum[] row) => _next!(row, 1);

    /// <summary>Pushes the rows that this table has in another store of the same plan.</summary>
    public void InsertRowsOf(StateStore other)
    {
        for (var rows = new Cursor(other.Table(_rowsTable)).Seek([]); rows.MoveNext();)
        {
            _context.Check();
            new RowReader(rows.Value).Columns(_before, _stored);
            Insert(_before);
        }
    }

    /// <summary>Walks the stored rows whose keys have a prefix.</summary>
    public Cursor Rows(ReadOnlySpan<byte> prefix) => new Cursor(_rows).Seek(prefix);

    /// <param name="row">Its <see cref="Unchanged"/> values are replaced.</param>
    public void Apply(ChangeKind kind, Datum[] row)
    {
        _context.ChangeTime = kind == ChangeKind.Put && _time >= 0 ? row[_time].Long : row[_recordTime].Long;
        if (_keyColumns is null)
        {
            _next!(row, 1);
        }
        else if (kind == ChangeKind.Truncate)
        {
            for (var rows = new Cursor(_rows).Seek([]); rows.MoveNext(); rows.Delete())
            {
                new RowReader(rows.Value).Columns(_before, _stored);
                Retract(isDeleted: true);
            }
            _context.StaleRows.RemoveAll(Relation.Name);
        }
        else
        {
            if (_moving is not null && !row[^1].IsNull)
                Move(_moving, kind, row);
            Replace(_key.Reset().Columns(row, _keyColumns).Span, kind == ChangeKind.Put ? row : null);
        }
    }

    /// <summary>Notes that a table's row may differ from its source, until a later record replaces it.</summary>
    /// <param name="row">Has the key; null if it is not known which rows are concerned.</param>
    public void MarkStale(Datum[]? row, string reason)
    {
        if (_keyColumns is not null)
            _context.StaleRows.Add(
                Relation.Name, row is null ? [] : _key.Reset().Columns(row, _keyColumns).Span, reason);
    }

    /// <summary>A stream stores nothing, whichever of its columns are read.</summary>
    private TableLayout Declare(string name)
    {
        Column[] columns = [.. Relation.AllColumns, new(Relation.CopyField, SqlType.BigInt)];
        return new(name, [.. TableLayout.PartsOf(columns, _keyColumns ?? [])],
            [.. TableLayout.PartsOf(columns, _keyColumns is null ? [] : _stored)], Version: 1);
    }

    /// <summary>Carries unchanged values to a row's new key. Across partitions, either half can come first.</summary>
    private void Move(StateTable moving, ChangeKind kind, Datum[] row)
    {
        var other = _value.Reset().Values(row[^1].Items).Span;
        if (kind == ChangeKind.Delete)
        {
            if (!_rows.TryGet(other, out _) && _rows.TryGet(_key.Reset().Columns(row, _keyColumns!).Span, out var old))
                moving.Put(_key.Span, old.ToArray());
        }
        else if (moving.TryGet(other, out var old) || _rows.TryGet(other, out old))
        {
            new RowReader(old).Columns(_before, _stored);
            moving.Delete(other);
            foreach (var column in _stored)
                row[column] = IsUnchanged(row[column]) ? _before[column] : row[column];
        }
    }

    private void Replace(ReadOnlySpan<byte> key, Datum[]? row)
    {
        var exists = _rows.TryGet(key, out var stored);
        if (exists)
            new RowReader(stored).Columns(_before, _stored);
        if (row is null)
        {
            _rows.Delete(key);
            _context.StaleRows.Remove(Relation.Name, key);
        }
        else
        {
            // Removing a stale row uses the store, which may evict the stored row.
            stored = _context.StaleRows.IsEmpty ? stored : stored.ToArray();
            KeepUnchanged(key, row, exists);
            if (_value.Reset().Columns(row, _stored).Span.SequenceEqual(stored) && exists)
                return;
            _rows.Put(key, _value.Span);
        }
        if (exists)
            Retract(isDeleted: row is null);
        if (row is not null)
            _next!(row, 1);
    }

    /// <summary>A stale row stays so while it keeps one of its values.</summary>
    private void KeepUnchanged(ReadOnlySpan<byte> key, Datum[] row, bool exists)
    {
        var isWhole = true;
        foreach (var column in _stored)
        {
            if (!IsUnchanged(row[column]))
                continue;
            isWhole = false;
            row[column] = exists ? _before[column] : default;
            if (exists)
                continue;
            UnknownColumn ??= Relation.Columns[column].Name;
            _context.StaleRows.Add(Relation.Name, key, $"column \"{Relation.Columns[column].Name}\" is NULL, because "
                + "an update did not send it and the topic has no earlier value");
        }
        if (isWhole)
            _context.StaleRows.Remove(Relation.Name, key);
    }

    private void Retract(bool isDeleted)
    {
        var time = _context.ChangeTime;
        if (isDeleted && _time >= 0)
            _context.ChangeTime = Math.Max(time, _before[_time].Long);
        _next!(_before, -1);
        _context.ChangeTime = time;
    }
}
