using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Binding;

/// <summary>A subquery of at most one row in an expression, until it is joined.</summary>
/// <param name="plan">It reads the arguments of the expression as <see cref="ExprKind.Outer"/>.</param>
internal sealed class PendingSubquery(PlanNode plan) : ExprDetail
{
    public PlanNode Plan => plan;

    public Expr ToExpr(Correlation correlation, Position at) =>
        new(ExprKind.Subquery, plan.Columns[0].Type, "subquery", [.. correlation.Arguments]) { Detail = this, At = at };
}
