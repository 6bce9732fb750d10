using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;

namespace Millrace.Streams.Rewriting;

/// <summary>Returns what replaces a node, or null if the rule does not apply to it.</summary>
/// <param name="node">Its inputs have been rewritten already.</param>
/// <param name="rewriter">Builds the nodes to which further rules may apply.</param>
internal delegate PlanNode? Rule(PlanNode node, Rewriter rewriter);

/// <summary>
/// Applies the first rule that fits to each node as it is built. The binder checks keys and watermarks that only a
/// rewritten input has, such as those of an interval join, so rewriting cannot wait until the whole query is bound.
/// A stored view is planned again at each start, and its plan decides the layout of its state. So a rule that changes
/// the plan of an accepted query must apply only to new views.
/// </summary>
internal sealed class Rewriter(IReadOnlyList<Rule> rules)
{
    private static readonly Rule[] StableRules =
    [
        SubqueryRules.JoinUncorrelated,
        SubqueryRules.JoinGroupedAggregate,
        SubqueryRules.JoinOnLiftedConditions,
        SubqueryRules.JoinOnDistinctArguments,
        GroupingRules.CountSetOperation,
        GroupingRules.ExpandGroupingSets,
        ProjectRules.MergeWithChoiceOfColumns,
        FilterRules.RemoveEmpty,
        FilterRules.Merge,
        FilterRules.PushBelowProject,
        FilterRules.PushBelowModel,
        FilterRules.MergeWithInnerJoin,
        FilterRules.PushIntoLeftSide,
        ClockRules.PushBelowProject,
        ClockRules.PushIntoJoin,
        ClockRules.FilterFirst,
        FilterRules.PushBelowClock,
        TopRules.FromLimitOnRowNumber,
        JoinRules.PushConditionsIntoSides,
    ];

    private static readonly Rule[] RulesWithJoinOrder =
    [
        JoinOrderRules.FactorEqualitiesOfOneSide,
        JoinOrderRules.FactorCommonEqualities,
        JoinOrderRules.AvoidCrossProducts,
        .. StableRules,
    ];

    private static readonly Rewriter OrderingJoins = new(RulesWithJoinOrder);
    private static readonly Rewriter SharingSlices = new([.. RulesWithJoinOrder, SliceRules.ShareSlices]);

    /// <summary>Joins in the order of the query, as the views of earlier releases have their state.</summary>
    public static Rewriter Default { get; } = new(StableRules);

    /// <summary>Whether a step that a rule needs several times is computed once.</summary>
    public bool SharesCopies { get; private init; }

    public static Rewriter Of(BindContext context) =>
        !context.OrdersJoins ? Default : context.SharesSlices ? SharingSlices : OrderingJoins;

    /// <summary>The same rules, for a query whose plan would be too large with copies of its steps.</summary>
    public Rewriter Sharing() => new(rules) { SharesCopies = true };

    public PlanNode Rewrite(PlanNode node)
    {
        foreach (var rule in rules)
        {
            if (rule(node, this) is { } replacement)
                return replacement;
        }
        return node;
    }

    /// <param name="names">Null to name each column after its expression.</param>
    public PlanNode Project(PlanNode input, IEnumerable<Expr> exprs, IEnumerable<string>? names = null)
    {
        var list = exprs.ToList();
        return Rewrite(new ProjectNode(input, list, names ?? list.Select(expr => $"{expr}")));
    }

    /// <summary>Drops the columns after the first ones, if there are any.</summary>
    public PlanNode FirstColumns(PlanNode input, int count) =>
        input.Columns.Count == count ? input : Project(input, input.References().Take(count));

    /// <summary>Moves some adjacent columns after the others.</summary>
    public PlanNode MoveToEnd(PlanNode input, int first, int count)
    {
        var columns = input.References().ToList();
        return count == 0 ? input
            : Project(input, [.. columns[..first], .. columns[(first + count)..], .. columns.Slice(first, count)]);
    }

    public PlanNode Filter(PlanNode input, IEnumerable<Expr> conditions) =>
        Rewrite(new FilterNode(input, Conjunction(conditions)));

    public PlanNode Join(JoinKind kind, PlanNode left, PlanNode right, IEnumerable<Expr> conditions) =>
        Rewrite(new JoinNode(kind, left, right, Conjunction(conditions)));

    private static Expr Conjunction(IEnumerable<Expr> conditions) =>
        Functions.And(conditions.SelectMany(condition => condition.Conjuncts));
}
