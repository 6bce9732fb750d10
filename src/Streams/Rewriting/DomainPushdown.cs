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
    /// <summary>The results for the nodes that must stay one node: shared steps, and the rows of recursions.</summary>
    private readonly Dictionary<PlanNode, PlanNode> _pushed = [];

    private int Width => domain.Columns.Count;

    /// <summary>Whether the one argument is the depth of a recursion, which no expression reads.</summary>
    private bool IsOfDepths { get; init; }

    /// <summary>Computes the step of a recursion for all depths at once, as if each were an outer row.</summary>
    public static RecursionNode Recursion(
        PlanNode seed, PlanNode step, WorkingNode working, RecursionRules rules, Rewriter rewriter)
    {
        var rows = new WorkingNode([.. working.Columns, RecursionNode.Depth]);
        var depths = new AggregateNode(rows, [rows.Reference(working.Columns.Count)], [], onClose: false);
        var pushdown = new DomainPushdown(depths, rewriter) { IsOfDepths = true, _pushed = { [working] = rows } };
        return new RecursionNode(seed, pushdown.Push(step), rows, rules);
    }

    /// <summary>Returns a node with the same columns, and then the arguments for which each row is a result.</summary>
    public PlanNode Push(PlanNode node) => node switch
    {
        _ when _pushed.TryGetValue(node, out var known) => known,
        ValuesNode { Rows: [_] } or ValuesNode { IsCorrelated: true } => Values((ValuesNode)node),
        _ when !Depends(node) => rewriter.Join(JoinKind.Inner, node, domain, []),
        SharedNode => _pushed[node] = new SharedNode(Push(node.Input)),
        RecursionNode recursion => Recursion(recursion),
        UnionNode => new UnionNode(Push(node.Inputs[0]), Push(node.Inputs[1])),
        JoinNode { AsOf: null } join => Join(join),
        MatchNode => throw SqlException.Unsupported("a reference to the outer query below MATCH_RECOGNIZE"),
        JoinNode or WindowNode or ModelNode => throw SqlException.Unsupported(
            "a reference to the outer query in or below a time window, FOR SYSTEM_TIME AS OF or predict"),
        _ => Over(node, Push(node.Input)),
    };

    private bool Depends(PlanNode node) =>
        (node.IsCorrelated && !IsOfDepths) || (_pushed.Count > 0 && node.Nodes.Any(_pushed.ContainsKey));

    private Expr WithArguments(Expr expr, List<Expr> arguments) => IsOfDepths ? expr : expr.WithOuter(arguments);

    /// <summary>The arguments become columns of the recursion, before its depth.</summary>
    private PlanNode Recursion(RecursionNode node)
    {
        var width = node.Seed.Columns.Count;
        var working = new WorkingNode([.. node.Columns.Take(width), .. domain.Columns, RecursionNode.Depth]);
        _pushed[node.Working] = rewriter.MoveToEnd(working, width, Width);
        var step = rewriter.MoveToEnd(Push(node.Step), width, 1);
        var recursion = new RecursionNode(Push(node.Seed), step, working, node.Rules);
        return _pushed[node] = rewriter.MoveToEnd(recursion, width, Width);
    }

    private List<Expr> ArgumentsOf(PlanNode pushed) => [.. pushed.References().TakeLast(Width)];

    private PlanNode Values(ValuesNode node) => node.Rows
        .Select(row => rewriter.Project(
            domain, [.. row.Select(value => WithArguments(value, ArgumentsOf(domain))), .. domain.References()]))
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
            case ClockNode clock:
                var test = clock.Test is null ? null : clock.Test with { Value = Bound(clock.Test.Value) };
                return Reordered(new ClockNode(input, clock.Reading, test));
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

        Expr Bound(Expr expr) => WithArguments(expr, arguments);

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
        var pushesRight = Depends(node.Right) || node.Kind is JoinKind.Right or JoinKind.Full;
        var pushesLeft = Depends(node.Left) || node.Kind != JoinKind.Inner || !pushesRight;
        var left = pushesLeft ? Push(node.Left) : node.Left;
        var right = pushesRight ? Push(node.Right) : node.Right;
        var ofLeft = pushesLeft ? ArgumentsOf(left) : [];
        var ofRight = pushesRight ? ArgumentsOf(right).ConvertAll(it => it.Shift(left.Columns.Count)) : [];
        var width = node.Left.Columns.Count;
        var condition = WithArguments(node.Condition.ShiftFrom(width, ofLeft.Count), pushesLeft ? ofLeft : ofRight);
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
