using Millrace.Streams.Expressions;
using Millrace.Streams.Syntax;

namespace Millrace.Streams.Planning;

/// <summary>A side of a join that only filters and projects one relation, so that an index can find its rows.</summary>
/// <param name="Keys">The side's keys, over the scan's columns.</param>
internal sealed record IndexedSide(ScanNode Scan, IReadOnlyList<Expr> Keys)
{
    /// <summary>Substituting projections into each other can grow a key exponentially.</summary>
    private const int MaxKeySize = 100;

    /// <summary>Returns null if the join must store the side's rows.</summary>
    /// <param name="input">0 for the left side, 1 for the right.</param>
    public static IndexedSide? Of(JoinNode join, int input)
    {
        // With a further condition, the rows of one key differ in their matches, which are stored with each row.
        var needsMatchesOfRows = IsTracked(join, input) && join.Residual.Conjuncts.Any();
        if (join is not { AsOf: null, Interval: null, LeftKeys.Count: > 0 } || needsMatchesOfRows)
            return null;
        var keys = input == 0 ? join.LeftKeys : join.RightKeys;
        var node = join.Inputs[input];
        for (; node is FilterNode or ProjectNode && keys.All(key => key.Size <= MaxKeySize); node = node.Input)
            keys = node is ProjectNode project ? [.. keys.Select(project.OverInput)] : keys;
        return node is not ScanNode scan ? null : new IndexedSide(scan,
            [.. keys.Select(key => key.Rewrite(it => it.Kind == ExprKind.Column ? scan.Reference(it.Index) : null))]);
    }

    /// <summary>Whether a join's result depends on a row of one side having a match.</summary>
    public static bool IsTracked(JoinNode join, int input) =>
        input == 0 ? join.Kind is not (JoinKind.Inner or JoinKind.Right) : join.Kind is JoinKind.Right or JoinKind.Full;
}
