using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Operators;
using Millrace.Streams.Planning;
using Millrace.Streams.State;
using Millrace.Streams.Values;

namespace Millrace.Streams.Queries;

/// <summary>
/// The rows of an updating view by their key, and its indexes. An index has each row again, after the values of its
/// columns. It is built at its first use, and then follows the rows. One caller at a time uses it.
/// </summary>
internal sealed class Replica : IDisposable
{
    private readonly Relation _view;
    private readonly StateStore _store;
    private readonly List<(int[] Columns, StateTable Rows)> _indexes = [];
    private readonly RowWriter _key = new();

    public Replica(Relation view, SqlHost host)
    {
        _view = view;
        _store = StateStore.Temporary(host.Directory, host.Limits);
        Source = new Source(view, new OperatorContext(_store, _ => { }, CancellationToken.None));
        Source.Add(Enumerable.Range(0, view.Columns.Count), (row, count) =>
        {
            foreach (var (columns, rows) in _indexes)
                Add(rows, columns, row, count);
        });
    }

    public Source Source { get; }

    public Positions Positions { get; set; } = new();

    /// <summary>Copies at least the rows that have some values, as values under ascending keys.</summary>
    /// <param name="constants">For each column, the wanted value or NULL.</param>
    /// <returns>The index that it has used; null for the key.</returns>
    public ViewIndex? Copy(
        IReadOnlyList<ViewIndex> indexes, Datum[] constants, StateTable into, CancellationToken cancellation)
    {
        DropIndexesExcept([.. indexes.Select(ColumnsOf)]);
        var byKey = PrefixOf(_view.Key!, constants);
        var index = byKey.Length == _view.Key!.Count ? null
            : indexes.Where(it => LengthIn(it) > byKey.Length).MaxBy(LengthIn);
        var number = new RowWriter();
        var count = 0L;
        if (index is null)
        {
            for (var rows = Source.Rows(_key.Reset().Values(byKey).Span); rows.MoveNext();)
                Put(rows.Value);
            return null;
        }
        var columns = ColumnsOf(index);
        var found = new Cursor(IndexOn(columns, cancellation));
        var skipped = new Datum[columns.Length];
        for (found.Seek(_key.Reset().Values(PrefixOf(columns, constants)).Span); found.MoveNext();)
        {
            var entry = new RowReader(found.Key);
            entry.Values(skipped);
            for (var copies = found.Count; copies > 0; copies--)
                Put(entry.Rest);
        }
        return index;

        int LengthIn(ViewIndex it) => PrefixOf(ColumnsOf(it), constants).Length;

        void Put(ReadOnlySpan<byte> row)
        {
            cancellation.ThrowIfCancellationRequested();
            into.Put(number.Reset().Long(count++).Span, row);
        }
    }

    /// <inheritdoc cref="StateStore.Evict"/>
    public void Evict() => _store.Evict();

    public void Dispose() => _store.Dispose();

    /// <summary>Other kinds of values can be equal although their bytes differ.</summary>
    private static Datum[] PrefixOf(IEnumerable<int> columns, Datum[] constants) =>
        [.. columns.Select(column => constants[column]).TakeWhile(it => it.Kind is DatumKind.Long or DatumKind.Bytes)];

    private int[] ColumnsOf(ViewIndex index) =>
        [.. index.Columns.Select(name => _view.Columns.Index().First(it => it.Item.Name == name).Index)];

    private void Add(StateTable index, int[] columns, Datum[] row, long count) =>
        index.Add(_key.Reset().Columns(row, columns).Values(row.AsSpan(0, _view.Columns.Count)).Span, count);

    private void DropIndexesExcept(List<int[]> wanted)
    {
        foreach (var index in _indexes.FindAll(it => !wanted.Exists(columns => columns.SequenceEqual(it.Columns))))
        {
            index.Rows.Clear();
            _indexes.Remove(index);
        }
    }

    private StateTable IndexOn(int[] columns, CancellationToken cancellation)
    {
        if (_indexes.Find(it => it.Columns.SequenceEqual(columns)).Rows is { } built)
            return built;
        var index = _store.Scratch();
        var row = new Datum[_view.Columns.Count];
        try
        {
            for (var rows = Source.Rows([]); rows.MoveNext(); cancellation.ThrowIfCancellationRequested())
            {
                new RowReader(rows.Value).Values(row);
                Add(index, columns, row, 1);
            }
        }
        catch (OperationCanceledException)
        {
            index.Clear();
            throw;
        }
        _indexes.Add((columns, index));
        return index;
    }
}
