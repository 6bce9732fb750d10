using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;

namespace Millrace.Streams.Rewriting;

internal static class ProjectRules
{
    /// <summary>A projection reads through one that only chooses and renames columns.</summary>
    public static PlanNode? MergeWithChoiceOfColumns(PlanNode node, Rewriter _)
    {
        if (node is not ProjectNode { Input: ProjectNode inner } outer)
            return null;
        return inner.Exprs.All(expr => expr.Kind == ExprKind.Column)
            ? new ProjectNode(inner.Input, [.. outer.Exprs.Select(inner.OverInput)], outer.Names)
            : null;
    }
}
