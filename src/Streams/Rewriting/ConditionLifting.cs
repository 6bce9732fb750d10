using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;

namespace Millrace.Streams.Rewriting;

/// <summary>A subquery without the conditions that read the outer row.</summary>
/// <param name="Node">It has the subquery's columns, and then those that the conditions need.</param>
internal sealed record Lifted(PlanNode Node, IReadOnlyList<Expr> Conditions);

/// <summary>Moves the conditions that read the outer row to the top of a subquery.</summary>
internal sealed class ConditionLifting(Rewriter rewriter)
{
    /// <summary>Returns null if the subquery depends on the outer row in another way.</summary>
    public Lifted? Lift(PlanNode node) => node switch
    {
        { IsCorrelated: false } => new Lifted(node, []),
        FilterNode filter => Lift(filter.Input) is { } input ? Filtered(input, filter.Conditions) : null,
        JoinNode { AsOf: null, Kind: JoinKind.Inner } join => InnerJoin(join),
        { ReadsOuterRow: true } => null,
        JoinNode { AsOf: null, Kind: not (JoinKind.Right or JoinKind.Full), Right.IsCorrelated: false } join =>
            Lift(join.Left) is { } left ? Joined(join, left, new Lifted(join.Right, []), join.Condition) : null,
        ProjectNode project => Project(project),
        AggregateNode { Groups.Count: > 0 } aggregate => Grouped(aggregate),
        TopNode top => Top(top),
        ClockNode clock => Lift(clock.Input) is { } input
            ? Extended(clock, input, new ClockNode(input.Node, clock.Reading, clock.Test)) : null,
        ClockFilterNode clock =>
            Lift(clock.Input) is { } input ? input with { Node = clock.Over(input.Node, clock.Value) } : null,
        _ => null,
    };

    /// <summary>Adds what the conditions compare to the group keys. A group without rows has no result.</summary>
    public Lifted? Grouped(AggregateNode node)
    {
        if (node.ReadsOuterRow || Lift(node.Input) is not { } input || EqualitiesOf(input) is not [_, ..] equalities)
            return null;
        var keys = equalities.Select(equality => equality.Inner.AsKey());
        var grouped = new AggregateNode(input.Node, [.. node.Groups, .. keys], node.Calls, node.EmitsOnClose);
        var reordered = rewriter.MoveToEnd(grouped, node.Groups.Count, equalities.Count);
        var conditions = equalities.Zip(reordered.References().Skip(node.Columns.Count),
            (equality, key) => Functions.Call("=", key, equality.Outer));
        return new Lifted(reordered, [.. conditions, .. input.Conditions.Where(it => !it.Columns.Any())]);
    }

    /// <summary>Returns null if a condition on the rows is no equality with a value of the outer row.</summary>
    private static List<Equality>? EqualitiesOf(Lifted input)
    {
        var equalities = new List<Equality>();
        foreach (var condition in input.Conditions.Where(condition => condition.Columns.Any()))
        {
            if (!condition.Is("="))
                return null;
            var inner = Array.Find(condition.Args, arg => !arg.Has(ExprKind.Outer));
            var outer = Array.Find(condition.Args, arg => !arg.Columns.Any());
            if (inner is null || outer is null)
                return null;
            equalities.Add(new Equality(inner, outer));
        }
        return equalities;
    }

    private Lifted Filtered(Lifted input, IEnumerable<Expr> conditions)
    {
        var readsOuter = conditions.ToLookup(condition => condition.Has(ExprKind.Outer));
        return new Lifted(rewriter.Filter(input.Node, readsOuter[false]), [.. input.Conditions, .. readsOuter[true]]);
    }

    private Lifted? Project(ProjectNode node)
    {
        if (Lift(node.Input) is not { } input)
            return null;
        var project = rewriter.Project(
            input.Node, [.. node.Exprs, .. input.Node.References()], [.. node.Names, .. input.Node.Names]);
        return new Lifted(project, [.. input.Conditions.Select(condition => condition.Shift(node.Columns.Count))]);
    }

    private Lifted? InnerJoin(JoinNode node)
    {
        if (Lift(node.Left) is not { } left || Lift(node.Right) is not { } right)
            return null;
        var readsOuter = node.Condition.Conjuncts.ToLookup(condition => condition.Has(ExprKind.Outer));
        return Filtered(Joined(node, left, right, Functions.And(readsOuter[false])), readsOuter[true]);
    }

    private Lifted Joined(JoinNode node, Lifted left, Lifted right, Expr condition)
    {
        var width = node.Left.Columns.Count;
        var added = left.Node.Columns.Count - width;
        var join = rewriter.Join(node.Kind, left.Node, right.Node, [condition.ShiftFrom(width, added)]);
        var rightWidth = join.Columns.Count - left.Node.Columns.Count;
        return new Lifted(rewriter.MoveToEnd(join, width, added),
        [
            .. left.Conditions.Select(it => it.ShiftFrom(width, rightWidth)),
            .. right.Conditions.Select(it => it.Shift(width)),
        ]);
    }

    private Lifted? Top(TopNode node)
    {
        if (Lift(node.Input) is not { } input || EqualitiesOf(input) is not { } equalities)
            return null;
        var keys = equalities.Select(equality => equality.Inner.AsKey());
        var top = new TopNode(input.Node, [.. node.PartitionBy, .. keys], node.OrderBy, node.Limit, node.EmitsOnClose);
        return Extended(node, input, top);
    }

    /// <summary>Lifts the conditions over a node that adds one column, given its copy over the lifted input.</summary>
    private Lifted Extended(PlanNode node, Lifted input, PlanNode copy)
    {
        var width = node.Input.Columns.Count;
        return new Lifted(rewriter.MoveToEnd(copy, width, input.Node.Columns.Count - width),
            [.. input.Conditions.Select(condition => condition.ShiftFrom(width, 1))]);
    }

    private sealed record Equality(Expr Inner, Expr Outer);
}
