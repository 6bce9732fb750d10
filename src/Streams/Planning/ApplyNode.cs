using Millrace.Streams.Expressions;
using Millrace.Streams.Syntax;

namespace Millrace.Streams.Planning;

/// <summary>
/// A join whose right side is a subquery that depends on the left row. No operator runs it: the rules replace it.
/// </summary>
internal sealed class ApplyNode : PlanNode
{
    public ApplyNode(JoinKind kind, PlanNode left, PlanNode right, IReadOnlyList<Expr> arguments, Expr condition)
        : base(left, right)
    {
        Kind = kind;
        Arguments = arguments;
        Condition = condition;
        Columns = kind is JoinKind.Semi or JoinKind.Anti ? left.Columns : [.. left.Columns, .. right.Columns];
    }

    /// <summary>Neither a right nor a full join.</summary>
    public JoinKind Kind { get; }

    public PlanNode Left => Inputs[0];

    public PlanNode Right => Inputs[1];

    /// <summary>The expressions over a left row that the right side reads as <see cref="ExprKind.Outer"/>.</summary>
    public IReadOnlyList<Expr> Arguments { get; }

    /// <summary>The condition of the join, over the columns of both sides.</summary>
    public Expr Condition { get; }
}
