using Millrace.Streams.Expressions;
using Millrace.Streams.Moments;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Serving;

/// <summary>Reads some ranges of a stored relation at the statement's moment.</summary>
internal sealed class ScanStep : Step
{
    private readonly StatementRun _run;
    private readonly Relation _relation;
    private readonly RowShape _shape;
    private RowCursor? _cursor;

    public ScanStep(StatementRun run, ScanNode node, AccessPath path, int[] columns)
    {
        _run = run;
        _relation = node.Relation;

        // Shared rows ask for all columns, also for the record metadata that none of their readers uses.
        _shape = new RowShape(node.Columns, Array.FindAll(columns, column => column < _relation.Columns.Count));
        Path = path;
        Reach = path.Reach;
        SortedKeys = path.SortedKeys;
    }

    public AccessPath Path { get; }

    public long StoredRows => _run.MomentOf(_relation).Count(_relation.StoreId);

    public override IEnumerable<ScanStep> Scans => [this];

    public override string Description => Reach == Reach.All ? $"Scan {_relation.Name}"
        : $"{(Reach <= Reach.Few ? "Look up" : "Read a range of")} {_relation.Name} by "
            + (Path.Order.Name is { } name ? $"index {name}" : "its key")
            + (Path.Restricted.Any() ? $" on ({string.Join(", ", Path.Restricted)})" : "")
            + (Path.IsBackward ? ", backward" : "");

    public override bool Uses(Variables variables) => Path.Uses(variables);

    public override IEnumerable<Datum[]> Rows()
    {
        var cursor = Open();
        foreach (var (from, to) in Path.Ranges())
        {
            for (cursor.Seek(from, to, Path.IsBackward); cursor.MoveNext();)
            {
                for (var copies = cursor.Copies; copies > 0; copies--)
                {
                    _run.Cancellation.ThrowIfCancellationRequested();
                    _run.RowsRead++;
                    yield return cursor.Row;
                }
            }
        }
    }

    /// <summary>A plan runs only at moments with its definitions, so a cursor over the key serves all runs.</summary>
    private RowCursor Open()
    {
        var moment = _run.MomentOf(_relation);
        if (_cursor is not null)
        {
            _cursor.Moment = moment;
            return _cursor;
        }
        if (Path.Order.Index is not { } exprs)
            return _cursor = moment.Rows(_relation.StoreId, _shape);
        var index = _run.Indexes.Claim(_relation, Path.Order.Name, exprs, moment, _run.Cancellation);
        _run.AtEnd(() =>
        {
            _cursor = null;
            index.Dispose();
        });
        _run.Indexes.CountLookup(_relation, Path.Order.Name);
        return _cursor = moment.Rows(index, _shape, _run.Cancellation);
    }
}
