using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Operators;

/// <summary>
/// A side whose rows are in a shared index stores none. If it is tracked, the join has no residual condition, so its
/// table has only the number of matches for each key.
/// </summary>
internal sealed partial class Join
{
    /// <summary>The row that is being joined with those of an index.</summary>
    private (long Count, long Matches, int ChangeOfAlone) _probe;

    /// <summary>Whether the right rows of a semi or anti join are never read, as the left side counts them.</summary>
    private bool OnlyCountsRight => !_node.HasRight && _left.Lookup is not null;

    /// <summary>Called before any row is pushed, and for the left side first.</summary>
    public void ReadIndex(int input, IndexedSide indexed, IStoredScan scan)
    {
        if (OnlyCountsRight)
            return;
        var side = input == 0 ? _left : _right;
        int[] needs = [.. side.Stored.Select(column => column - side.Start).Union(side.Needs)];

        // The same expressions are computed as for the side's changes, so the same rows fail. Those were reported then.
        var rows = new ProjectNode(side.Node, [.. needs.Select(side.Node.Reference)], needs.Select(_ => ""));
        var source = new Dataflow(rows, _context.IgnoringFailures(), (row, _) => JoinFound(side, row))
            .Sources.Single();
        side.Lookup = scan.Index(indexed.Keys, (row, copies) =>
        {
            for (; copies > 0; copies--)
                source.Insert(row);
        });
    }

    /// <inheritdoc cref="Probe"/>
    private long Match(Side side, Side other, long time, long count)
    {
        if (OnlyCountsRight && side == _left)
            return side.Rows.TryGet(_key.Span, out var matches) ? new RowReader(matches).Long() : 0;
        if (other.Lookup is not { } lookup)
            return Probe(side, other, time, count);
        _probe = (count, Matches: 0, ChangeOfAlone: 0);
        if (other.IsTracked && other.Rows.Add(_key.Span, count) is var after && (after == count || after == 0))
            _probe.ChangeOfAlone = (after == count) == (_node.Kind == JoinKind.Semi) ? 1 : -1;
        if (!OnlyCountsRight || _probe.ChangeOfAlone != 0)
            lookup(side.Values);
        return _probe.Matches;
    }

    /// <param name="row">Begins with the side's stored columns.</param>
    private void JoinFound(Side found, Datum[] row)
    {
        for (var i = 0; i < found.Stored.Length; i++)
            _both[found.Stored[i]] = row[i];
        if (!_residual.Evaluate(_both, _probe.Count) || !_holds[0].IsTrue)
            return;
        _probe.Matches++;
        if (_node.HasRight)
            _next(_both, _probe.Count);
        if (_probe.ChangeOfAlone != 0)
            EmitAlone(found, _probe.ChangeOfAlone);
    }
}
