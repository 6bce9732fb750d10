using Millrace.Streams.Expressions;
using Millrace.Streams.State;
using Millrace.Streams.Values;

namespace Millrace.Streams.Moments;

/// <summary>
/// Leads from the values of some expressions to the keys of a table. An entry counts the versions of its row that have
/// those values, so the index serves every moment, and a reader checks that its own version has them. A row for which
/// an expression fails has no entry. Callers hold the store's lock.
/// </summary>
/// <param name="exprs">Over the slots of a row.</param>
internal sealed class TableIndex(VersionedTable table, StateTable entries, Expr[] exprs, ColumnReader slots)
{
    private readonly Eval[] _evals = Array.ConvertAll(exprs, expr => expr.Compile());
    private readonly Datum[] _row = new Datum[slots.Width];
    private readonly Cursor _cursor = new(entries);
    private readonly RowWriter _entry = new();
    private readonly RowWriter _value = new();
    private readonly RowWriter _next = new();

    /// <summary>While the index is being built, it has the table's keys below this position.</summary>
    private readonly RowWriter _builtBelow = new();

    public VersionedTable Table => table;

    public int Users { get; set; }

    public bool IsBuilt { get; private set; }

    public bool IsOn(Expr[] others) => exprs.Length == others.Length && exprs.Zip(others, AreAlike).All(it => it);

    public bool Covers(ReadOnlySpan<byte> key) => IsBuilt || key.SequenceCompareTo(_builtBelow.Span) < 0;

    /// <summary>Adds one more key of the table. After an error, such as a full disk, the build starts again.</summary>
    public void BuildNext()
    {
        try
        {
            IsBuilt = IsBuilt || !table.TryFind(_builtBelow.Span, isDescending: false, VersionedTable.Never, _next);
            if (IsBuilt)
                return;
            table.AddVersionsTo(this, _next.Span);
            _builtBelow.Reset().Raw(_next.Span).Raw(VersionedTable.Above);
        }
        catch
        {
            Drop();
            throw;
        }
    }

    public void Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, int versions)
    {
        if (TryEncode(key, value))
            entries.Add(_entry.Span, versions, _value.Reset().Long(key.Length).Span);
    }

    /// <summary>Finds the next entry and its row's key; see <see cref="Cursor.MoveFrom"/>.</summary>
    public bool TryFind(ReadOnlySpan<byte> position, bool isDescending, RowWriter entry, RowWriter key)
    {
        if (!_cursor.MoveFrom(position, isDescending))
            return false;
        var value = new RowReader(_cursor.Value);
        value.Long();
        key.Reset().Raw(entry.Reset().Raw(_cursor.Key).Span[^(int)value.Long()..]);
        return true;
    }

    /// <summary>Whether an entry belongs to this version of its row.</summary>
    public bool IsEntryOf(ReadOnlySpan<byte> entry, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        !table.HasHistory || (TryEncode(key, value) && entry.SequenceEqual(_entry.Span));

    public void Drop()
    {
        IsBuilt = false;
        _builtBelow.Reset();
        entries.Drop();
    }

    /// <summary>IsSame ignores the collations of columns, and takes the literals 1.0 and 1.00 for the same.</summary>
    private static bool AreAlike(Expr one, Expr other) => one.IsSame(other) && (one.Kind == ExprKind.Column
        || ($"{one}" == $"{other}" && one.Descendants.Zip(other.Descendants)
            .All(it => it.First.Type.Leaf.Collation == it.Second.Type.Leaf.Collation)));

    private bool TryEncode(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (slots.Read(key, value, _row) == 0)
            return false;
        try
        {
            Functions.BeginRow();
            _entry.Reset();
            foreach (var eval in _evals)
                _entry.Value(eval(_row));
            _entry.Raw(key);
            return true;
        }
        catch (SqlException)
        {
            return false;
        }
    }
}
