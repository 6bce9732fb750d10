using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;

namespace Millrace.Streams.Rewriting;

internal static class TopRules
{
    /// <summary>A limit on row_number() becomes a top-N, which keeps only the first rows of a stream.</summary>
    public static PlanNode? FromLimitOnRowNumber(PlanNode node, Rewriter _)
    {
        if (node is not FilterNode { Input: OverNode { Calls: [{ Name: "row_number" }] } over } filter)
            return null;
        var number = over.Input.Columns.Count;
        if (filter.Conditions.Min(condition => LimitOf(condition, number)) is not { } limit)
            return null;

        // A top-N is final only when its window closes, and OVER by event time is final for each row.
        var hasWindow = over.Input.WindowAmong(over.Frame.PartitionBy) >= 0;
        if (over is { OnClose: true, Bound: not null } && !hasWindow)
            return null;
        var top = new TopNode(over.Input, over.Frame.PartitionBy, over.Frame.OrderBy, limit, over.OnClose);
        return FilterRules.Keep(top, filter.Conditions.Where(condition => !IsImplied(condition)));

        bool IsImplied(Expr condition) =>
            LimitOf(condition, number) is { } own && (!condition.Is("=") || (own == 1 && limit == 1));
    }

    /// <summary>The highest row number that a condition admits; null if it sets none.</summary>
    private static long? LimitOf(Expr condition, int column) => condition switch
    {
        { Name: "<=" or "<" or "=", Args: [{ Kind: ExprKind.Column } rank, { Kind: ExprKind.Literal } limit] }
            when rank.Index == column => Math.Max(0, limit.Value.Long - (condition.Name == "<" ? 1 : 0)),
        { Name: ">=" or ">" or "=", Args: [{ Kind: ExprKind.Literal } limit, { Kind: ExprKind.Column } rank] }
            when rank.Index == column => Math.Max(0, limit.Value.Long - (condition.Name == ">" ? 1 : 0)),
        _ => null,
    };
}
