using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;

namespace Millrace.Streams.Rewriting;

internal static class JoinRules
{
    private enum Place
    {
        Join,
        LeftSide,
        RightSide,
    }

    /// <summary>A condition on one side filters that side, unless the join returns its unmatched rows.</summary>
    public static PlanNode? PushConditionsIntoSides(PlanNode node, Rewriter rewriter)
    {
        if (node is not JoinNode { AsOf: null } join)
            return null;
        var width = join.Left.Columns.Count;
        var conditions = join.Condition.Conjuncts.ToLookup(condition => PlaceOf(condition, join));
        var left = rewriter.Filter(join.Left, conditions[Place.LeftSide]);
        var right = rewriter.Filter(join.Right, conditions[Place.RightSide].Select(it => it.Shift(-width)));
        return new JoinNode(join.Kind, left, right, Functions.And(conditions[Place.Join]));
    }

    private static Place PlaceOf(Expr condition, JoinNode join)
    {
        var returnsUnmatchedLeft = join.Kind is JoinKind.Left or JoinKind.Full or JoinKind.Anti;
        if (!returnsUnmatchedLeft && join.Left.Provides(condition))
            return Place.LeftSide;
        var returnsUnmatchedRight = join.Kind is JoinKind.Right or JoinKind.Full;
        var readsOnlyRight = condition.Columns.All(column => column >= join.Left.Columns.Count);
        return !returnsUnmatchedRight && readsOnlyRight ? Place.RightSide : Place.Join;
    }
}
