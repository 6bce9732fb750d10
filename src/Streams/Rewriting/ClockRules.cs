using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;

namespace Millrace.Streams.Rewriting;

/// <summary>Moves a filter on now() below joins, so that they do not store the rows that have expired.</summary>
internal static class ClockRules
{
    public static PlanNode? PushBelowProject(PlanNode node, Rewriter rewriter)
    {
        if (node is not ClockFilterNode { Input: ProjectNode project } filter
            || project.OverInput(filter.Value) is not { Size: <= FilterRules.MaxMovedSize } value)
            return null;
        return new ProjectNode(rewriter.Rewrite(filter.Over(project.Input, value)), project.Exprs, project.Names);
    }

    /// <summary>An interval join and an as-of join need their sides to be streams.</summary>
    public static PlanNode? PushIntoJoin(PlanNode node, Rewriter rewriter)
    {
        if (node is not ClockFilterNode { Input: JoinNode { AsOf: null, Interval: null } join } filter)
            return null;
        var width = join.Left.Columns.Count;
        if (join.Kind is not (JoinKind.Right or JoinKind.Full) && join.Left.Provides(filter.Value))
        {
            var left = rewriter.Rewrite(filter.Over(join.Left, filter.Value));
            return new JoinNode(join.Kind, left, join.Right, join.Condition);
        }
        if (join.Kind is not (JoinKind.Inner or JoinKind.Right) || filter.Value.Columns.Any(column => column < width))
            return null;
        var right = rewriter.Rewrite(filter.Over(join.Right, filter.Value.Shift(-width)));
        return new JoinNode(join.Kind, join.Left, right, join.Condition);
    }

    /// <summary>The other conditions go first, since they can be those of a join below.</summary>
    public static PlanNode? FilterFirst(PlanNode node, Rewriter rewriter) =>
        node is FilterNode { Input: ClockFilterNode clock } filter
            ? rewriter.Rewrite(clock.Over(rewriter.Filter(clock.Input, [filter.Condition]), clock.Value))
            : null;
}
