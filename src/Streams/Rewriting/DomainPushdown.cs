using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Rewriting;

/// <summary>
/// Computes a correlated subquery for many outer rows at once. The join with their arguments moves down the plan, until
/// it reaches the parts that do not depend on them.
/// </summary>
/// <param name="domain">The distinct arguments.</param>
internal sealed class DomainPushdown(PlanNode domain, Rewriter rewriter)
{
    private int Width => domain.Columns.Count;

    /// <summary>Returns a node with the same columns, and then the arguments for which each row is a result.</summary>
    public PlanNode Push(PlanNode node) => node switch
    {
        ValuesNode { Rows: [_] } or ValuesNode { IsCorrelated: true } => Values((ValuesNode)node),
        { IsCorrelated: false } => rewriter.Join(JoinKind.Inner, node, domain, []),
        UnionNode => new UnionNode(Push(node.Inputs[0]), Push(node.Inputs[1])),
        JoinNode { AsOf: null } join => Join(join),
        MatchNode => throw SqlException.Unsupported("a reference to the outer query below MATCH_RECOGNIZE"),
        JoinNode or WindowNode or ModelNode => throw SqlException.Unsupported(
            "a reference to the outer query in or below a time window, FOR SYSTEM_TIME AS OF or predict"),
        _ => Over(node, Push(node.Input)),
    };

    private List<Expr> ArgumentsOf(PlanNode pushed) => [.. pushed.References().TakeLast(Width)];

    private PlanNode Values(ValuesNode node) => node.Rows
        .Select(row => rewriter.Project(
            domain, [.. row.Select(value => value.WithOuter(ArgumentsOf(domain))), .. domain.References()]))
        .Aggregate((all, row) => new UnionNode(all, row));

    /// <summary>Builds a node of one input again, so that it keeps the rows of different arguments apart.</summary>
    private PlanNode Over(PlanNode node, PlanNode input)
    {
        var arguments = ArgumentsOf(input);
        switch (node)
        {
            case FilterNode filter:
                return rewriter.Filter(input, [Bound(filter.Condition)]);
            case ProjectNode project:
                return rewriter.Project(input, [.. project.Exprs.Select(Bound), .. arguments]);
            case ClockFilterNode clock:
                return clock.Over(input, Bound(clock.Value));
            case UnnestNode unnest:
                return Reordered(new UnnestNode(input, Bound(unnest.Array)));
            case TopNode top:
                var order = top.OrderBy.Select(key => key with { Expr = Bound(key.Expr) }).ToList();
                return Reordered(
                    new TopNode(input, [.. top.PartitionBy.Select(Bound), .. arguments], order, top.Limit, false));
            case OverNode over:
                var frame = over.Frame.WithKeys([.. over.Frame.Keys.Select(Bound)]);
                frame = frame with { PartitionBy = [.. frame.PartitionBy, .. arguments] };
                return Reordered(new OverNode(input, frame, [.. over.Calls.Select(call => call.Map(Bound))], false));
            default:
                var aggregate = (AggregateNode)node;
                var calls = aggregate.Calls.Select(call => call.Map(Bound)).ToList();
                var grouped = new AggregateNode(input, [.. aggregate.Groups.Select(Bound), .. arguments], calls, false);
                return aggregate.Groups.Count == 0 ? WithEmptyGroups(grouped)
                    : rewriter.MoveToEnd(grouped, aggregate.Groups.Count, Width);
        }

        Expr Bound(Expr expr) => expr.WithOuter(arguments);

        PlanNode Reordered(PlanNode built) => rewriter.MoveToEnd(built, node.Input.Columns.Count, Width);
    }

    /// <summary>An aggregate without GROUP BY has a result also for the arguments that select no rows.</summary>
    private PlanNode WithEmptyGroups(AggregateNode grouped)
    {
        var matches = domain.References().Select(key => Functions.Identical(key, key.Shift(Width)));
        var join = rewriter.Join(JoinKind.Left, domain, grouped, matches);
        var results = grouped.Calls.Zip(join.References().Skip(2 * Width), SubqueryRules.OrOfNoRows);
        return rewriter.Project(join, [.. results, .. domain.References()]);
    }

    private PlanNode Join(JoinNode node)
    {
        // A side whose unmatched rows are results needs them once for each list of arguments.
        var pushesRight = node.Right.IsCorrelated || node.Kind is JoinKind.Right or JoinKind.Full;
        var pushesLeft = node.Left.IsCorrelated || node.Kind != JoinKind.Inner || !pushesRight;
        var left = pushesLeft ? Push(node.Left) : node.Left;
        var right = pushesRight ? Push(node.Right) : node.Right;
        var ofLeft = pushesLeft ? ArgumentsOf(left) : [];
        var ofRight = pushesRight ? ArgumentsOf(right).ConvertAll(it => it.Shift(left.Columns.Count)) : [];
        var width = node.Left.Columns.Count;
        var condition = node.Condition.ShiftFrom(width, ofLeft.Count).WithOuter(pushesLeft ? ofLeft : ofRight);
        var join = rewriter.Join(node.Kind, left, right, [condition, .. ofLeft.Zip(ofRight, Functions.Identical)]);
        var arguments = node.Kind switch
        {
            JoinKind.Full => ofLeft.Zip(ofRight, (a, b) => Functions.Call("coalesce", a, b)),
            JoinKind.Right => ofRight,
            _ => pushesLeft ? ofLeft : ofRight,
        };
        var columns = node.References().Select(column => column.ShiftFrom(width, ofLeft.Count));
        return rewriter.Project(join, [.. columns, .. arguments]);
    }
}
