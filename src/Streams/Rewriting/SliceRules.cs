using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Rewriting;

internal static class SliceRules
{
    /// <summary>
    /// Lets the windows of HOP share the aggregates of their slices, so that a row updates one group. It applies only
    /// to final results: with changes, each row changes the result of all its windows anyway.
    /// </summary>
    public static PlanNode? ShareSlices(PlanNode node, Rewriter _)
    {
        if (node is not AggregateNode { EmitsOnClose: true, Input.IsAppendOnly: true } aggregate)
            return null;
        var filter = aggregate.Input as FilterNode;
        if ((filter?.Input ?? aggregate.Input) is not WindowNode { Kind: WindowKind.Hop, Bound: { } bound } hop)
            return null;
        var rows = hop.Input;
        var conditions = filter?.Conditions ?? [];
        var hasSlices = hop.Size > hop.Slide && hop.Size % hop.Slide == 0;
        var isClosedByHop = !rows.Provides(aggregate.Groups[aggregate.Window]);
        var isSameInAllWindows = aggregate.Calls.SelectMany(call => call.Operands).Concat(conditions)
            .Concat(aggregate.Groups.Where(key => key.Kind != ExprKind.Column)).All(rows.Provides);
        if (!hasSlices || !isClosedByHop || !isSameInAllWindows || !aggregate.Calls.All(CanMerge) || node.IsCorrelated)
            return null;
        var grace = bound.Lag - rows.BoundOf(hop.Time)!.Lag;
        var windows = new WindowNode(
            FilterRules.Keep(rows, conditions), hop.Kind, hop.Time, hop.PartitionBy, hop.Size, hop.Slide, grace);
        var dependents = aggregate.Groups.Count - aggregate.Keys[0].Length;
        return new AggregateNode(windows, aggregate.Groups, aggregate.Calls, onClose: true, dependents)
        {
            SharesSlices = true,
        };
    }

    /// <summary>Whether the results of parts give exactly that of all rows. A sum of floats depends on their order.
    /// </summary>
    private static bool CanMerge(AggregateCall call) => !call.IsDistinct && call.Name switch
    {
        "count" => true,
        "sum" or "avg" => call.Argument.Type.IsInteger || call.Argument.Type.Kind == TypeKind.Numeric,
        "min" or "max" => !MayDifferIfEqual(call.Argument.Type),
        _ => false,
    };

    /// <summary>Of equal values such as 1.0 and 1.00, min and max return the one that arrived first.</summary>
    private static bool MayDifferIfEqual(SqlType type) => type is { IsPadded: true }
        or { Kind: TypeKind.Numeric, Precision: null } or { Kind: TypeKind.Interval or >= TypeKind.Array };
}
