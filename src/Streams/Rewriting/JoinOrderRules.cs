using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;

namespace Millrace.Streams.Rewriting;

/// <summary>Avoids joins without an equality, in which each change is compared with a whole side.</summary>
internal static class JoinOrderRules
{
    /// <summary>Each key is a level of recursion.</summary>
    private const int MaxFactoredKeys = 8;

    /// <summary>An equality that every branch of an OR has becomes a condition, and so a key, of the join.</summary>
    public static PlanNode? FactorCommonEqualities(PlanNode node, Rewriter rewriter)
    {
        if (node is not JoinNode { AsOf: null } join)
            return null;
        var conditions = join.Condition.Conjuncts.ToList();
        var common = conditions.Where(condition => condition.Is("or")).SelectMany(CommonEqualities)
            .FirstOrDefault(equality => IsKey(equality) && !conditions.Exists(equality.IsSame));
        var hasRoom = join.LeftKeys.Count < MaxFactoredKeys;
        return common is not null && hasRoom
            ? rewriter.Join(join.Kind, join.Left, join.Right, [common, .. conditions])
            : null;

        bool IsKey(Expr equality) => new JoinNode(join.Kind, join.Left, join.Right, equality).LeftKeys.Count > 0;
    }

    /// <summary>The same for an equality that can be the key of a join below. It leaves the branches.</summary>
    public static PlanNode? FactorEqualitiesOfOneSide(PlanNode node, Rewriter rewriter)
    {
        if (node is not JoinNode { Kind: JoinKind.Inner, AsOf: null, Left: JoinNode } join)
            return null;
        var conditions = join.Condition.Conjuncts.ToList();
        return conditions.Exists(condition => Common(condition).Count > 0)
            ? rewriter.Join(join.Kind, join.Left, join.Right, conditions.SelectMany(Factored))
            : null;

        List<Expr> Common(Expr condition) => !condition.Is("or") ? []
            : [.. CommonEqualities(condition).Where(it => join.Left.Provides(it) && it.Args.All(HasColumns))];

        IEnumerable<Expr> Factored(Expr condition) => Common(condition) is [_, ..] common
            ? [.. common, Functions.Call("or", Array.ConvertAll(condition.Args, branch => Without(branch, common)))]
            : [condition];

        static Expr Without(Expr branch, List<Expr> parts) =>
            Functions.And(branch.Conjuncts.Where(part => !parts.Exists(part.IsSame)));

        static bool HasColumns(Expr operand) => operand.Columns.Any();
    }

    /// <summary>Joins next the first relation that has an equality with those before it.</summary>
    public static PlanNode? AvoidCrossProducts(PlanNode node, Rewriter rewriter)
    {
        if (node is not JoinNode { Kind: JoinKind.Inner, AsOf: null })
            return null;
        var sides = new List<Side>();
        var conditions = new List<Expr>();
        Flatten(node, sides, conditions);

        // Another order could separate the two streams of an interval join, whose state would then never expire.
        if (sides.Count(side => side.Node.Columns.Any(column => column.Time is not null)) > 1)
            return null;
        List<Side> order = [sides[0]];
        while (sides.Except(order).ToList() is [var first, ..] open)
            order.Add(open.Find(side => IsConnected(side, order, conditions)) ?? first);
        return CrossProducts(order) < CrossProducts(sides) ? JoinInOrder(order, conditions, rewriter) : null;

        int CrossProducts(List<Side> all) => all.Where((side, i) => !IsConnected(side, all[..i], conditions)).Count();
    }

    private static IEnumerable<Expr> CommonEqualities(Expr or) => or.Args[0].Conjuncts
        .Where(part => part.Is("=") && or.Args.All(branch => branch.Conjuncts.Any(part.IsSame)));

    private static void Flatten(PlanNode node, List<Side> sides, List<Expr> conditions)
    {
        if (node is not JoinNode { Kind: JoinKind.Inner, AsOf: null } join)
        {
            sides.Add(new Side(node, 0));
            return;
        }
        Flatten(join.Left, sides, conditions);
        sides.Add(new Side(join.Right, join.Left.Columns.Count));
        conditions.AddRange(join.Condition.Conjuncts);
    }

    private static bool IsConnected(Side side, List<Side> joined, List<Expr> conditions)
    {
        return conditions.Exists(condition => condition is { Name: "=", Args: [var a, var b] }
            && ((ReadsOnly(a, [side]) && ReadsOnly(b, joined)) || (ReadsOnly(b, [side]) && ReadsOnly(a, joined))));

        static bool ReadsOnly(Expr expr, List<Side> sides) =>
            expr.Columns.Any() && expr.Columns.All(column => sides.Exists(side => side.Has(column)));
    }

    private static PlanNode JoinInOrder(List<Side> order, List<Expr> conditions, Rewriter rewriter)
    {
        var product = order.Select(side => side.Node)
            .Aggregate((left, right) => new JoinNode(JoinKind.Inner, left, right, Expr.True));
        var columns = order.SelectMany(side => Enumerable.Range(side.Start, side.Node.Columns.Count))
            .Zip(product.References()).OrderBy(pair => pair.First).Select(pair => pair.Second).ToList();
        var moved = conditions.Select(
            condition => condition.Rewrite(it => it.Kind == ExprKind.Column ? columns[it.Index] : null));
        return rewriter.Project(rewriter.Filter(product, moved), columns);
    }

    /// <param name="Start">The index of its first column in the order that the query gives.</param>
    private sealed record Side(PlanNode Node, int Start)
    {
        public bool Has(int column) => column >= Start && column < Start + Node.Columns.Count;
    }
}
