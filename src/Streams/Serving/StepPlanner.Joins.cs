using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;

namespace Millrace.Streams.Serving;

internal sealed partial class StepPlanner
{
    private static JoinSide LeftOf(JoinNode node) => new(node.Left, 0, node.LeftKeys);

    private static JoinSide RightOf(JoinNode node) => new(node.Right, node.Left.Columns.Count, node.RightKeys);

    /// <summary>Whether a condition fails for every row in which a side is NULL.</summary>
    private static bool NeedsMatch(Expr condition, JoinSide side) =>
        Restriction.Of(condition) is { MatchesNull: false, Operand: { Kind: ExprKind.Column } column }
        && side.Has(column.Index);

    /// <summary>A semi join as an inner join with the distinct keys of its right side, which can then lead.</summary>
    private static JoinNode? AsInnerJoin(JoinNode semi)
    {
        if (semi.EqualityKeys == 0 || semi.EqualityKeys < semi.LeftKeys.Count || semi.Residual.Conjuncts.Any())
            return null;
        var keys = new AggregateNode(semi.Right, semi.RightKeys, [], onClose: false);
        var equalities = semi.LeftKeys.Zip(
            keys.References(), (left, right) => Functions.Call("=", left, right.Shift(semi.Left.Columns.Count)));
        return new JoinNode(JoinKind.Inner, semi.Left, keys, Functions.And(equalities));
    }

    /// <summary>The side that the query names first leads, unless fewer rows are read if the other does.</summary>
    private Step PlanJoin(JoinNode node, Demand demand)
    {
        var isRight = node.Kind == JoinKind.Right;
        var (outer, inner) = isRight ? (RightOf(node), LeftOf(node)) : (LeftOf(node), RightOf(node));
        var kind = isRight ? JoinKind.Left : node.Kind;
        if (kind == JoinKind.Left && demand.Conditions.Any(condition => NeedsMatch(condition, inner)))
            kind = JoinKind.Inner;
        var written = Complete(Lead(node, kind, outer, inner, demand));
        if (kind is JoinKind.Left or JoinKind.Anti)
            return FilterStep.Over(written, demand.Conditions.Where(condition => !outer.Provides(condition)));
        if (written is { Reach: <= Reach.Few, Outer.Reach: Reach.One } || !MayExplore)
            return written;
        var other = kind == JoinKind.Inner ? Lead(node, kind, inner, outer, demand)
            : AsInnerJoin(node) is { } join ? Lead(join, JoinKind.Inner, RightOf(join), LeftOf(join), demand) : null;
        if (other is null || other.Step.Reach >= written.Reach)
            return written;
        var turned = Complete(other);
        var isBetter = (turned.Reach, turned.Outer.Reach).CompareTo((written.Reach, written.Outer.Reach)) < 0;
        return isBetter ? turned : written;
    }

    private Leader Lead(JoinNode node, JoinKind kind, JoinSide outer, JoinSide inner, Demand demand)
    {
        List<Expr> on = [.. node.Condition.Conjuncts];
        var columns = demand.ColumnsWith(on.Concat(demand.Conditions));
        var isOuter = (kind == JoinKind.Inner ? on.Concat(demand.Conditions) : demand.Conditions)
            .ToLookup(outer.Provides);
        var step = Plan(outer.Node, demand with
        {
            Columns = outer.Own(columns),
            Conditions = [.. isOuter[true].Select(condition => condition.Shift(-outer.Start))],
            Order = [.. demand.Order.TakeWhile(key => outer.Provides(key.Expr))
                .Select(key => key with { Expr = key.Expr.Shift(-outer.Start) })],
        });
        var conditions = kind == JoinKind.Inner ? [.. isOuter[false]] : on;
        return new Leader(step, new JoinLayout(kind, outer, inner, conditions, columns, node.EqualityKeys));
    }

    private JoinStep Complete(Leader leader)
    {
        var join = leader.Join;
        var inner = join.Inner;
        var demand = new Demand(inner.Own(join.Columns));
        var ofOuter = new Variables(join.Row) { IsOfRow = true };
        var lookup = !MayExplore ? null
            : Plan(inner.Node, demand with { Conditions = [.. join.Conditions.Select(OverInner)] });
        var isLookup = lookup is { Reach: < Reach.All } && lookup.Uses(ofOuter);
        var whole = new Lazy<Step>(() => Plan(
            inner.Node, demand with { Conditions = [.. join.Conditions.Where(inner.Provides).Select(OverInner)] }));
        return new JoinStep(run, join, leader.Step, isLookup ? lookup : null, whole);

        Expr OverInner(Expr condition) => condition.Rewrite(it => it.Kind != ExprKind.Column ? null
            : inner.Has(it.Index) ? it.Shift(-inner.Start) : ofOuter.Read(it.Index, it.Type, $"outer.{it.Name}"));
    }

    /// <summary>A join whose outer side is planned.</summary>
    private sealed record Leader(Step Step, JoinLayout Join);
}
