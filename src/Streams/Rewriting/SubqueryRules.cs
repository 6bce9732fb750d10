using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Rewriting;

/// <summary>Turns subqueries into joins. Each rule needs more state than the one before it.</summary>
internal static class SubqueryRules
{
    public static PlanNode? JoinUncorrelated(PlanNode node, Rewriter rewriter) =>
        node is ApplyNode { Right.IsCorrelated: false } apply
            ? rewriter.Join(apply.Kind, apply.Left, apply.Right, [apply.Condition])
            : null;

    /// <summary>
    /// An aggregate of the rows that equal the outer row in something is computed once for each such group. An outer
    /// row without a group gets the aggregates of no rows.
    /// </summary>
    public static PlanNode? JoinGroupedAggregate(PlanNode node, Rewriter rewriter)
    {
        if (node is not ApplyNode { Kind: JoinKind.Left or JoinKind.Inner, Right: ProjectNode project } apply
            || project.Input is not AggregateNode { Groups: [] } aggregate || apply.Condition.Conjuncts.Any())
            return null;
        if (new ConditionLifting(rewriter).Grouped(aggregate) is not { } lifted)
            return null;
        var join = Join(apply, JoinKind.Left, lifted, rewriter);
        var results = aggregate.Calls.Zip(join.References().Skip(apply.Left.Columns.Count), OrOfNoRows).ToList();
        var values = project.Exprs.Select(expr => expr.Rewrite(it => it.Kind switch
        {
            ExprKind.Column => results[it.Index],
            ExprKind.Outer => apply.Arguments[it.Index],
            _ => null,
        }));
        return rewriter.Project(join, [.. apply.Left.References(), .. values], apply.Names);
    }

    /// <summary>The conditions that read the outer row become those of the join.</summary>
    public static PlanNode? JoinOnLiftedConditions(PlanNode node, Rewriter rewriter) =>
        node is ApplyNode apply && new ConditionLifting(rewriter).Lift(apply.Right) is { } lifted
            ? rewriter.FirstColumns(Join(apply, apply.Kind, lifted, rewriter), apply.Columns.Count)
            : null;

    /// <summary>Any other subquery is computed for each distinct list of arguments.</summary>
    public static PlanNode? JoinOnDistinctArguments(PlanNode node, Rewriter rewriter)
    {
        if (node is not ApplyNode apply)
            return null;

        // The arguments come from a second copy of the left side, which must compute the same rows.
        var left = Repeatable(apply.Left, rewriter);

        // Without the wrapper, a watermark would close the groups of a window's bound, and drop late arguments.
        var keys = apply.Arguments.Select(it => apply.Left.BoundOf(it) is null ? it : Functions.Call("coalesce", it));
        var domain = new AggregateNode(left, [.. keys], [], onClose: false) { IsDomain = true };
        var right = new DomainPushdown(Repeatable(domain, rewriter), rewriter).Push(apply.Right);
        var matches = apply.Arguments.Zip(right.References().Skip(apply.Right.Columns.Count),
            (argument, column) => Functions.Identical(argument, column.Shift(apply.Left.Columns.Count)));
        var join = rewriter.Join(apply.Kind, left, right, [.. matches, apply.Condition]);
        return rewriter.FirstColumns(join, apply.Columns.Count);
    }

    /// <summary>Returns a node that has the same rows for each of several readers.</summary>
    public static PlanNode Repeatable(PlanNode node, Rewriter? rewriter = null) =>
        rewriter is { SharesCopies: true } || node.Nodes.Any(MayDifferInCopy) ? new SharedNode(node) : node;

    /// <summary>The result of an aggregate from a column that is NULL if there were no rows.</summary>
    public static Expr OrOfNoRows(AggregateCall call, Expr result) => call.Name == "count"
        ? Functions.Call("coalesce", result, Expr.Literal(Datum.Of(0), SqlType.BigInt))
        : result;

    /// <summary>Ties are broken by the columns that an operator stores, and a copy stores other ones.</summary>
    public static bool MayDifferInCopy(PlanNode node) => node switch
    {
        ModelNode or WindowNode { Kind: WindowKind.Absent } => true,
        TopNode top => HasTies(top.Input, top.Expressions),
        OverNode over when over.Frame.IsRows
            || over.Calls.Any(call => call.Name is "row_number" or "lag" or "nth_value") =>
            HasTies(over.Input, over.Frame.Keys),
        _ => false,
    };

    private static bool HasTies(PlanNode input, IEnumerable<Expr> order) =>
        !input.Keys.Any(key => key.All(column => order.Any(input.Reference(column).IsSame)));

    private static PlanNode Join(ApplyNode apply, JoinKind kind, Lifted right, Rewriter rewriter)
    {
        var conditions = right.Conditions.Select(it => it.Shift(apply.Left.Columns.Count).WithOuter(apply.Arguments));
        return rewriter.Join(kind, apply.Left, right.Node, [.. conditions, apply.Condition]);
    }
}
