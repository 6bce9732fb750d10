using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;

namespace Millrace.Streams.Rewriting;

/// <summary>Moves each condition as far down as it can go, so that the operators above it store fewer rows.</summary>
internal static class FilterRules
{
    /// <summary>Substituting expressions into each other can grow them exponentially.</summary>
    public const int MaxMovedSize = 100;

    public static PlanNode? RemoveEmpty(PlanNode node, Rewriter _) =>
        node is FilterNode filter && !filter.Conditions.Any() ? filter.Input : null;

    public static PlanNode? Merge(PlanNode node, Rewriter rewriter) =>
        node is FilterNode { Input: FilterNode inner } outer
            ? rewriter.Filter(inner.Input, [inner.Condition, outer.Condition])
            : null;

    public static PlanNode? PushBelowProject(PlanNode node, Rewriter rewriter)
    {
        if (node is not FilterNode { Input: ProjectNode project } filter)
            return null;
        var (moved, kept) = Split(filter, condition => project.OverInput(condition).Size <= MaxMovedSize);
        var input = rewriter.Filter(project.Input, moved.Select(project.OverInput));
        return Keep(new ProjectNode(input, project.Exprs, project.Names), kept);
    }

    public static PlanNode? PushBelowModel(PlanNode node, Rewriter rewriter)
    {
        if (node is not FilterNode { Input: ModelNode model } filter)
            return null;
        var (moved, kept) = Split(filter, model.Input.Provides);
        return Keep(new ModelNode(rewriter.Filter(model.Input, moved), model.Endpoint, model.Instance), kept);
    }

    public static PlanNode? PushBelowClock(PlanNode node, Rewriter rewriter)
    {
        if (node is not FilterNode { Input: ClockNode clock } filter)
            return null;
        var (moved, kept) = Split(filter, clock.Input.Provides);
        return Keep(new ClockNode(rewriter.Filter(clock.Input, moved), clock.Reading, clock.Test), kept);
    }

    public static PlanNode? MergeWithInnerJoin(PlanNode node, Rewriter rewriter) =>
        node is FilterNode { Input: JoinNode { Kind: JoinKind.Inner, AsOf: null } join } filter
            ? rewriter.Join(JoinKind.Inner, join.Left, join.Right, [join.Condition, filter.Condition])
            : null;

    /// <summary>Applies to the joins that never put NULLs in place of a left row.</summary>
    public static PlanNode? PushIntoLeftSide(PlanNode node, Rewriter rewriter)
    {
        if (node is not FilterNode { Input: JoinNode { Kind: not (JoinKind.Right or JoinKind.Full) } join } filter)
            return null;
        var (moved, kept) = Split(filter, join.Left.Provides);
        var left = rewriter.Filter(join.Left, moved);
        return Keep(new JoinNode(join.Kind, left, join.Right, join.Condition, join.AsOf), kept);
    }

    /// <summary>Filters by the conditions that can move no further.</summary>
    public static PlanNode Keep(PlanNode input, IEnumerable<Expr> conditions) =>
        conditions.Any() ? new FilterNode(input, Functions.And(conditions)) : input;

    private static (IEnumerable<Expr> Moved, IEnumerable<Expr> Kept) Split(FilterNode filter, Func<Expr, bool> moves)
    {
        var conditions = filter.Conditions.ToLookup(moves);
        return (conditions[true], conditions[false]);
    }
}
