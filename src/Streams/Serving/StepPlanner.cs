using Millrace.Streams.Catalogs;
using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Rewriting;
using Millrace.Streams.Syntax;

namespace Millrace.Streams.Serving;

/// <summary>
/// Turns plan nodes over stored rows into steps. Conditions, orders and the keys of joins move down to the scans, which
/// choose their indexes by them.
/// </summary>
internal sealed partial class StepPlanner(StatementRun run, Catalog catalog)
{
    /// <summary>The alternatives of nested joins multiply, so beyond this many steps none are tried.</summary>
    private const int MaxExplored = 5000;

    /// <summary>Substituting expressions into each other can grow them exponentially.</summary>
    private const int MaxGrowth = 1000;

    private readonly Dictionary<string, List<RowOrder>> _orders = [];
    private readonly Dictionary<SharedNode, SharedStep> _shared = [];
    private int _planned;

    public StatementRun Run => run;

    private bool MayExplore => _planned < MaxExplored;

    /// <summary>Returns null if the node reads anything but stored rows and constants.</summary>
    public Step? TryPlan(PlanNode node, int[] columns) => IsStored(node) ? Plan(node, new Demand(columns)) : null;

    /// <summary>Plans a query with its order. The caller applies its offset and limit.</summary>
    public Step Plan(QueryPlan query) => Sorted(query.Root,
        new Demand([.. Enumerable.Range(0, query.Columns.Count)]) { Order = query.OrderBy },
        long.CreateSaturating((Int128)query.Limit + query.Offset));

    /// <summary>Whether a condition is the same for all rows of a partition.</summary>
    private static bool SelectsPartitions(Expr condition, IReadOnlyList<Expr> keys) =>
        condition.Descendants.All(it => it.Kind != ExprKind.Column || keys.Any(it.IsSame))
        || (Restriction.Of(condition) is { MatchesNull: false } restriction && keys.Any(it => IsOn(restriction, it)));

    private static bool IsOn(Restriction restriction, Expr key) =>
        key.IsSame(restriction.Operand) || key.IsSame(restriction.Operand.AsKey());

    /// <summary>The value to which some conditions set a key; null if there is none.</summary>
    private static Expr? ValueOf(Expr key, IEnumerable<Expr> conditions) => conditions.Select(Restriction.Of)
        .FirstOrDefault(it => it is { HasOneValue: true } && IsOn(it, key))?.Values[0];

    private bool IsStored(PlanNode node) => node.Nodes.All(it => it switch
    {
        ScanNode scan => run.Snapshot.Has(scan.Relation),
        WorkingNode => node.Nodes.OfType<RecursionNode>().Any(recursion => recursion.Working == it),
        _ => true,
    });

    private Step Plan(PlanNode node, Demand demand)
    {
        _planned++;
        return node switch
        {
            ScanNode it => PlanScan(it, demand),
            FilterNode it => Plan(it.Input, demand with { Conditions = [.. it.Conditions, .. demand.Conditions] }),
            ProjectNode it => PlanProject(it, demand),
            JoinNode { Kind: not JoinKind.Full, AsOf: null } it => PlanJoin(it, demand),
            UnionNode => new UnionStep(
                Plan(node.Inputs[0], demand with { Order = [] }), Plan(node.Inputs[1], demand with { Order = [] })),
            ValuesNode { Rows: [var only] } => OneRow(only, demand),
            AggregateNode it => PlanAggregate(it, demand),
            SharedNode it => PlanShared(it, demand),
            TopNode it => PlanTop(it, demand),
            OverNode it => Computed(it, demand, each => SelectsPartitions(each, it.Frame.PartitionBy) ? each : null),
            UnnestNode it => Computed(it, demand, each => it.Input.Provides(each) ? each : null),
            _ => Computed(node, demand, _ => null),
        };
    }

    private Step Sorted(PlanNode node, Demand demand, long limit)
    {
        var columns = demand.ColumnsWith(demand.Order.Select(key => key.Expr));
        var step = Plan(node, demand with { Columns = columns, IsLimited = limit < long.MaxValue });
        return step.SortedKeys == demand.Order.Count ? step
            : new SortStep(run, step, demand.Order, [.. demand.Columns], node.Columns.Count, limit);
    }

    private Step PlanScan(ScanNode node, Demand demand)
    {
        var relation = node.Relation;
        if (!_orders.TryGetValue(relation.StoreId, out var orders))
            _orders[relation.StoreId] = orders =
                RowOrder.Of(relation, run.MomentOf(relation).Require(relation.StoreId), catalog);
        var scan = new ScanStep(run, node, AccessPath.Best(orders, demand), demand.ColumnsWith(demand.Conditions));
        return FilterStep.Over(scan, demand.Conditions);
    }

    private Step PlanProject(ProjectNode node, Demand demand)
    {
        var moves = demand.Conditions.ToLookup(CanMove);
        var columns = demand.ColumnsWith(moves[false]);
        var input = Plan(node.Input, demand with
        {
            Columns = [.. columns.SelectMany(column => node.Exprs[column].Columns).Distinct().Order()],
            Conditions = [.. moves[true].SelectMany(condition => node.OverInput(condition).Conjuncts)],
            Order = [.. demand.Order.TakeWhile(key => CanMove(key.Expr))
                .Select(key => key with { Expr = node.OverInput(key.Expr) })],
        });
        return FilterStep.Over(new ProjectStep(input, node.Exprs, columns), moves[false]);

        bool CanMove(Expr expr) => expr.Columns.Sum(column => node.Exprs[column].Size - 1L) <= MaxGrowth;
    }

    private static Step OneRow(IReadOnlyList<Expr> values, Demand demand) => FilterStep.Over(
        new ProjectStep(new OneRowStep(), values, demand.ColumnsWith(demand.Conditions)), demand.Conditions);

    private Step PlanAggregate(AggregateNode node, Demand demand)
    {
        // A subquery that is computed for one outer row needs no list of all outer rows.
        var identical = demand.Conditions.Where(condition => condition.Is(Functions.IdenticalName));
        if (node.IsDomain && node.References().Select(key => ValueOf(key, identical)).OfType<Expr>().ToList()
            is var arguments && arguments.Count == node.Columns.Count)
            return OneRow(arguments, demand);
        var groups = node.Groups;
        return Computed(node, demand, condition => groups.Count > 0 && condition.Columns.All(it => it < groups.Count)
            ? condition.Rewrite(it => it.Kind == ExprKind.Column ? groups[it.Index] : null) : null);
    }

    /// <summary>A reader that needs only some of the rows looks them up by itself, if it would get the same.</summary>
    private Step PlanShared(SharedNode node, Demand demand)
    {
        var mayLookUp = MayExplore && demand.Conditions.Count > 0 && SubqueryRules.Repeatable(node) == node;
        if (mayLookUp && Plan(node.Input, demand) is { Reach: < Reach.All } own)
            return own;
        int[] all = [.. Enumerable.Range(0, node.Columns.Count)];
        if (!_shared.TryGetValue(node, out var shared))
            _shared[node] = shared = new SharedStep(run, Plan(node.Input, new Demand(all)), all);
        return FilterStep.Over(shared, demand.Conditions);
    }

    private Step PlanTop(TopNode node, Demand demand)
    {
        var moves = demand.Conditions.ToLookup(condition => SelectsPartitions(condition, node.PartitionBy));
        if (node.PartitionBy.Any(key => ValueOf(key, moves[true]) is null))
            return Computed(node, demand, condition => moves[true].Contains(condition) ? condition : null);
        var width = node.Input.Columns.Count;
        var ofInput = new Demand([.. demand.ColumnsWith(moves[false]).Where(column => column < width)])
        {
            Conditions = [.. moves[true]],
            Order = node.OrderBy,
        };
        return FilterStep.Over(new LimitStep(Sorted(node.Input, ofInput, node.Limit), width, node.Limit), moves[false]);
    }

    /// <param name="overInput">Returns a condition as one on the node's input; null if it cannot be that.</param>
    private Step Computed(PlanNode node, Demand demand, Func<Expr, Expr?> overInput)
    {
        List<Expr> moved = [.. demand.Conditions.Select(overInput).OfType<Expr>()];
        var kept = demand.Conditions.Where(condition => overInput(condition) is null).ToList();
        var step = new ComputedStep(run, node, demand.ColumnsWith(kept), (input, columns) => moved.Count == 0
            ? TryPlan(input, columns) : Plan(input, new Demand(columns) { Conditions = moved }));
        return FilterStep.Over(step, kept);
    }
}
