using Millrace.Streams.Planning;
using Millrace.Streams.State;
using Millrace.Streams.Values;

namespace Millrace.Streams.Operators;

/// <summary>A change of a query's result. The rows are borrowed.</summary>
/// <param name="Before">Null for an insertion.</param>
/// <param name="After">Null for a deletion.</param>
/// <param name="Copy">Which of several equal rows it is, from 1; 0 if the result has a key or is append-only.</param>
internal readonly record struct Change(Datum[]? Before, Datum[]? After, long Copy);

/// <summary>
/// Reduces what an epoch pushes to one change for each key, so that no intermediate row is ever published.
/// Deletions come first: a target that is keyed by fewer columns would otherwise lose the row that replaces one.
/// </summary>
internal sealed class Output
{
    private readonly int[] _key;
    private readonly int[] _columns;
    private readonly IReadOnlyList<Column> _described;
    private readonly bool _isAppendOnly;
    private readonly StateTable _changes;
    private readonly StateTable? _copies;
    private readonly StateTable? _checkedKeys;
    private readonly RowWriter _entry = new();
    private readonly RowWriter _value = new();
    private readonly RowWriter _before = new();
    private readonly RowWriter _after = new();
    private long _appended;
    private bool _hasRetractions;

    public Output(QueryPlan plan, OperatorContext context)
    {
        _isAppendOnly = plan.Root.IsAppendOnly;
        _changes = context.NewScratch();
        _key = plan.Key ?? [];
        _described = plan.Columns;
        _columns = [.. Enumerable.Range(0, plan.Columns.Count)];
        if (plan.Key is null && !_isAppendOnly)
            _copies = context.NewTable(plan.Root, () => new(
                "published rows", [.. TableLayout.PartsOf(plan.Columns, _columns)], ["copies"], Version: 1),
                changesAfterFlush: true);
        if (plan.ChosenKey is { IsChecked: true })
            _checkedKeys = context.NewTable(plan.Root, () => new(
                "published keys", [.. TableLayout.PartsOf(plan.Columns, _key)], ["rows"], Version: 1),
                changesAfterFlush: true);
    }

    /// <summary>Receives the rows of an append-only result at once; if null, they wait like any others.</summary>
    public Action<Change>? Appended { get; init; }

    public void Push(Datum[] row, long count)
    {
        if (_isAppendOnly && Appended is not null)
        {
            for (; count > 0; count--)
                Appended(new Change(null, row, 0));
            return;
        }
        if (_isAppendOnly)
            _entry.Reset().Long(_appended++);
        else
            _entry.Reset().Columns(row, _key);
        _hasRetractions |= count < 0;
        _value.Reset().Long(_entry.Length);
        _changes.Add(_entry.Columns(row, _columns).Span, count, _value.Span);
    }

    /// <summary>Returns the error for a checked key that two rows would have if the epoch ended now, or null.</summary>
    public SqlException? FindRepeatedKey()
    {
        if (_checkedKeys is null)
            return null;
        foreach (var (added, removed) in Keys())
        {
            var gained = added - removed;
            if (gained > 1 || (gained == 1 && _checkedKeys.TryGet(_entry.Span, out _)))
                return RepeatedKey(Decode(_after, new Datum[_columns.Length]));
        }
        return null;
    }

    /// <summary>Returns and forgets the epoch's changes.</summary>
    /// <exception cref="SqlException">Two rows have the same checked key.</exception>
    public IEnumerable<Change> Drain()
    {
        if (FindRepeatedKey() is { } error)
            throw error;
        foreach (var deletion in _hasRetractions ? Changes(areDeletions: true) : [])
            yield return deletion;
        foreach (var change in Changes(areDeletions: false))
            yield return change;
        _changes.Clear();
        _hasRetractions = false;
    }

    private static Datum[] Decode(RowWriter encoded, Datum[] row)
    {
        new RowReader(encoded.Span).Values(row);
        return row;
    }

    private IEnumerable<Change> Changes(bool areDeletions)
    {
        var oldRow = new Datum[_columns.Length];
        var newRow = new Datum[_columns.Length];
        foreach (var (added, removed) in Keys())
        {
            if (areDeletions != (added == 0))
                continue;
            var before = removed > 0 ? Decode(_before, oldRow) : null;
            var after = added > 0 ? Decode(_after, newRow) : null;
            if (_isAppendOnly || _copies is not null)
            {
                var last = _copies?.Add(_entry.Span, added - removed) ?? 0;
                for (var i = 0; i < removed; i++)
                    yield return new Change(before, null, last + i + 1);
                for (var i = 0; i < added; i++)
                    yield return new Change(null, after, _isAppendOnly ? 0 : last - i);
                continue;
            }
            if (added > 1 || removed > 1)
                throw new InvalidOperationException("A query's result has two rows with one key.");
            if (added != removed)
                _checkedKeys?.Add(_entry.Span, added - removed);
            yield return new Change(before, after, 0);
        }
    }

    /// <summary>
    /// Counts the rows that each changed key gains and loses. Meanwhile <see cref="_entry"/> has the key, and
    /// <see cref="_before"/> and <see cref="_after"/> its rows. In a result without a key, each row is its own.
    /// </summary>
    private IEnumerable<(long Added, long Removed)> Keys()
    {
        var cursor = new Cursor(_changes).Seek([]);
        for (var hasMore = MoveNext(cursor, out var count, out var keyLength); hasMore;)
        {
            var added = 0L;
            var removed = 0L;
            do
            {
                Keep(cursor.Key, count, keyLength);
                added += Math.Max(0, count);
                removed += Math.Max(0, -count);
                hasMore = MoveNext(cursor, out count, out keyLength);
            }
            while (hasMore && _copies is null && cursor.Key.StartsWith(_entry.Span));
            yield return (added, removed);
        }
    }

    /// <summary>Reads the next value at once, because its page can be evicted before the entry's turn.</summary>
    private static bool MoveNext(Cursor cursor, out long count, out int keyLength)
    {
        count = keyLength = 0;
        if (!cursor.MoveNext())
            return false;
        var value = new RowReader(cursor.Value);
        count = value.Long();
        keyLength = (int)value.Long();
        return true;
    }

    /// <summary>Keeps an entry's key, and its row by the sign of its count.</summary>
    private void Keep(ReadOnlySpan<byte> entry, long count, int keyLength)
    {
        (count < 0 ? _before : _after).Reset().Raw(entry[keyLength..]);
        _entry.Reset().Raw(_copies is null ? entry[..keyLength] : entry);
    }

    private SqlException RepeatedKey(Datum[] row)
    {
        var names = string.Join(", ", _key.Select(i => _described[i].Name));
        var values = string.Join(", ", _key.Select(i => SqlText.Format(row[i], _described[i].Type) ?? "null"));
        return new SqlException(SqlState.UniqueViolation, $"several rows of the view have the key ({names})=({values})")
        {
            Hint = "The key is declared, or relies on a unique constraint in the database. Correct the rows or let a "
                + "resync finish, and then PAUSE and RESUME the view; or create it again with another key.",
        };
    }
}
