using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Rewriting;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Binding;

/// <summary>
/// Expressions over a node. Each step adds the nodes for one kind of their parts, such as aggregates, and replaces
/// those parts by columns, until the expressions are scalars.
/// </summary>
internal sealed class Computation(PlanNode input, IEnumerable<Expr> exprs, Rewriter rewriter, bool onClose)
{
    public PlanNode Node { get; private set; } = input;

    public List<Expr> Exprs { get; } = [.. exprs];

    /// <param name="isDetermined">Whether a column has one value in each group of some keys.</param>
    public void Group(IEnumerable<Expr> keys, Func<Expr, List<Expr>, bool> isDetermined)
    {
        var calls = Aggregates();
        var groups = Distinct(keys);
        var given = groups.Count;
        var others = Distinct(Exprs.SelectMany(ColumnsOutsideAggregates).Where(it => !groups.Exists(it.IsSame)));

        // As in PostgreSQL, grouping by a key allows the columns that depend on it.
        var dependents = new List<Expr>();
        if (Node.Keys.Any(key => key.Length > 0 && key.All(column => groups.Exists(Node.Reference(column).IsSame))))
            groups.AddRange(others);
        else
            dependents = Distinct(Exprs.SelectMany(it => Ungrouped(it, groups)).Where(it => isDetermined(it, groups)));
        var operands = JoinSubqueries(groups);
        var computed = JoinSubqueries(calls).ConvertAll(call => PendingCall.Of(call).Call);
        Node = rewriter.Rewrite(new AggregateNode(
            Node, [.. operands.Select(AsKey), .. dependents], computed, onClose, dependents.Count)
            .WithSpellings(rewriter));
        groups.AddRange(dependents);
        Replace(expr => IsGrouping(expr) ? GroupingBits(expr, groups, _ => true) : GroupedColumn(expr, groups, calls));

        // The collation of a text that the keys determine has no effect.
        Expr AsKey(Expr it, int i) =>
            i >= given && it.Type is { IsCollatable: true, IsPadded: false } ? it : it.AsKey();
    }

    public void GroupBySets(List<List<Expr>> keysOfSets)
    {
        var calls = Aggregates();
        var groups = Distinct(keysOfSets.SelectMany(keys => keys));
        var sets = keysOfSets.ConvertAll<int[]>(keys => [.. keys.Select(key => groups.FindIndex(key.IsSame))]);
        var operands = JoinSubqueries(groups).ConvertAll(Coercions.AsKey);
        var computed = JoinSubqueries(calls).ConvertAll(call => PendingCall.Of(call).Call);
        Node = rewriter.Rewrite(new GroupingSetsNode(Node, operands, sets, computed, onClose));
        Replace(expr => IsGrouping(expr) ? BitsOfEachSet(expr) : GroupedColumn(expr, groups, calls));

        Expr BitsOfEachSet(Expr grouping)
        {
            var bits = sets.Select(set => GroupingBits(grouping, groups, set.Contains));
            var index = Functions.Call("+", Node.Reference(groups.Count), Functions.Integer(1));
            return Functions.Call("[]", Functions.Call("array", [.. bits]), index);
        }
    }

    /// <summary>Joins the subqueries, and then adds a node for each distinct call of predict.</summary>
    public void AddSubqueriesAndModels()
    {
        Replace(JoinSubquery);

        // The innermost call is first, since one prediction can be the input of another.
        while (Parts().LastOrDefault(it => it.Kind == ExprKind.Prediction) is { Detail: PendingPrediction model } call)
        {
            Clauses.Forbid(call.Args[0], "the input of predict", ExprKind.Window, ExprKind.Set, ExprKind.Subquery);
            Node = new ModelNode(Node, model.Endpoint, call.Args[0]);
            Replace(expr => expr.IsSame(call) ? LastColumn() : null);
            Replace(JoinSubquery);
        }
    }

    /// <summary>Filters by the last expression, and removes it.</summary>
    public void FilterByLast()
    {
        Node = rewriter.Filter(Node, [Exprs[^1]]);
        Exprs.RemoveAt(Exprs.Count - 1);
    }

    /// <summary>Filters by comparisons with the clock, whose values are the last expressions, and removes those.
    /// </summary>
    public void FilterByClock(List<Expr> comparisons)
    {
        var first = Exprs.Count - comparisons.Count;
        foreach (var (comparison, value) in comparisons.Zip(Exprs[first..]))
            Node = rewriter.Rewrite(new ClockFilterNode(Node, value, comparison.Name, comparison.Args[1]));
        Exprs.RemoveRange(first, comparisons.Count);
    }

    /// <summary>Gives an order to the calls with OVER () that count rows.</summary>
    public void NumberRowsBy(IReadOnlyList<SortKey> order) => Replace(expr =>
    {
        if (expr is not { Kind: ExprKind.Window, Name: "row_number" or "lag" }
            || PendingCall.Of(expr) is not { Window: { PartitionBy: [], OrderBy: [] } frame } pending)
            return null;
        var keys = frame.IsReversed ? [.. order.Select(key => key.Reversed())] : order;
        return new PendingCall(pending.Call, frame with { OrderBy = keys }).ToExpr(expr.At);
    });

    /// <summary>Adds a node for each distinct window.</summary>
    /// <param name="ordersTies">False for the views of release 0.2.0, whose state has each call's own order.</param>
    public void AddWindowFunctions(bool ordersTies)
    {
        var open = Distinct(CallsOf(ExprKind.Window));
        if (open.Count == 0)
            return;
        var ties = new WindowTies(Node, Exprs.SelectMany(expr => expr.Columns));
        var sharesTies = ordersTies && open.Select(PendingCall.Of).Count(ties.Affect) > 1;
        while (open is [var first, ..])
        {
            var frame = PendingCall.Of(first).Window!;
            var calls = open.FindAll(call => PendingCall.Of(call).Window!.IsSame(frame));
            open.RemoveAll(calls.Contains);
            var width = Node.Columns.Count;
            var pending = calls.ConvertAll(PendingCall.Of);
            Node = sharesTies && pending.Exists(ties.Affect)
                ? new OverNode(Node, ties.Break(frame), pending.ConvertAll(it => ties.Break(it.Call)), onClose)
                : new OverNode(Node, frame, pending.ConvertAll(it => it.Call), onClose);
            Replace(expr => calls.FindIndex(expr.IsSame) is >= 0 and var index ? Node.Reference(width + index) : null);
        }
    }

    /// <summary>Repeats each row for the rows that its set-returning calls give.</summary>
    /// <param name="areNumbered">Whether the places of those rows are added to the expressions.</param>
    public void AddSets(bool areNumbered)
    {
        AddSets(first: 0, areNumbered);
        Replace(JoinSubquery);
    }

    /// <summary>The same for the calls in group keys, which come before the grouping. Returns the new keys.</summary>
    public List<List<Expr>> AddSetsOfKeys(List<List<Expr>> keysOfSets)
    {
        var keys = Distinct(keysOfSets.SelectMany(set => set).Where(key => key.Has(ExprKind.Set)));
        var first = Exprs.Count;
        Exprs.AddRange(keys);
        AddSets(first, areNumbered: false);
        var computed = Exprs[first..];
        Exprs.RemoveRange(first, keys.Count);
        return keysOfSets.ConvertAll(
            set => set.ConvertAll(key => keys.FindIndex(key.IsSame) is >= 0 and var index ? computed[index] : key));
    }

    private static List<Expr> Distinct(IEnumerable<Expr> all)
    {
        var distinct = new List<Expr>();
        foreach (var expr in all)
        {
            if (!distinct.Exists(expr.IsSame))
                distinct.Add(expr);
        }
        return distinct;
    }

    private static IEnumerable<Expr> ColumnsOutsideAggregates(Expr expr) => expr.Kind switch
    {
        ExprKind.Column => [expr],
        ExprKind.Aggregate => [],
        _ => expr.Args.SelectMany(ColumnsOutsideAggregates),
    };

    /// <summary>The columns that are neither in a group key nor in an aggregate.</summary>
    private static IEnumerable<Expr> Ungrouped(Expr expr, List<Expr> groups) => expr.Kind switch
    {
        _ when groups.Exists(expr.IsSame) => [],
        ExprKind.Column => [expr],
        ExprKind.Aggregate => [],
        _ => expr.Args.SelectMany(arg => Ungrouped(arg, groups)),
    };

    private static bool IsGrouping(Expr expr) => expr is { Kind: ExprKind.Aggregate, Detail: null };

    /// <summary>The result of GROUPING(): a bit for each argument outside the set, the last the lowest.</summary>
    private static Expr GroupingBits(Expr grouping, List<Expr> groups, Func<int, bool> isInSet)
    {
        var bits = 0;
        foreach (var key in grouping.Args.Select(arg => groups.FindIndex(arg.IsSame)))
        {
            if (key < 0)
                throw new SqlException(SqlState.GroupingError,
                    "arguments to GROUPING must be grouping expressions of the associated query level", grouping.At);
            bits = (bits << 1) | (isInSet(key) ? 0 : 1);
        }
        return Functions.Integer(bits);
    }

    /// <summary>As in PostgreSQL, the calls of one depth advance together, and the shorter ones end in NULLs.</summary>
    /// <param name="first">The first expression whose calls count.</param>
    private void AddSets(int first, bool areNumbered)
    {
        while (Innermost() is [_, ..] calls)
        {
            var arrays = JoinSubqueries(calls.Select(call => call.Args[0]));
            arrays.ForEach(array => Clauses.RequireScalar(array, "a set-returning function"));
            var rows = arrays is [var only] ? only : Functions.Zipped([.. arrays]);
            Node = new UnnestNode(Node, areNumbered ? Functions.Numbered(rows) : rows);
            var row = areNumbered ? Functions.FieldOf(LastColumn(), 0) : LastColumn();
            Replace(expr => calls.FindIndex(expr.IsSame) switch
            {
                < 0 => null,
                var index => calls.Count == 1 ? row : Functions.FieldOf(row, index),
            });
            if (areNumbered)
                Exprs.Add(Functions.FieldOf(LastColumn(), 1));
        }

        List<Expr> Innermost() => Distinct(Clauses.Limited(
            Exprs.Skip(first).SelectMany(expr => expr.Descendants)
                .Where(it => it.Kind == ExprKind.Set && !it.Args[0].Has(ExprKind.Set)),
            "set-returning functions"));
    }

    private List<Expr> Aggregates() => Distinct(CallsOf(ExprKind.Aggregate).Where(call => !IsGrouping(call)));

    private List<Expr> JoinSubqueries(IEnumerable<Expr> all) => [.. all.Select(expr => expr.Rewrite(JoinSubquery))];

    /// <summary>Returns the column of a subquery or of the clock, once its arguments can be computed.</summary>
    private Expr? JoinSubquery(Expr expr)
    {
        if (expr.Kind != ExprKind.Subquery
            || expr.Descendants.Any(it => it.Kind is ExprKind.Window or ExprKind.Set or ExprKind.Prediction))
            return null;
        var arguments = JoinSubqueries(expr.Args);
        if (expr.Detail is not PendingSubquery subquery)
            return expr.Detail is PendingClock clock ? JoinClock(clock, arguments) : null;
        Node = rewriter.Rewrite(new ApplyNode(JoinKind.Left, Node, subquery.Plan, arguments, Expr.True));
        return LastColumn();
    }

    private Expr JoinClock(PendingClock clock, List<Expr> arguments)
    {
        var test = clock.Comparison is { } comparison ? new ClockTest(arguments[0], comparison) : null;
        var node = Node as ClockNode;
        while (node is not null && !ComputesIt(node))
            node = node.Input as ClockNode;
        if (node is null)
            Node = node = new ClockNode(Node, clock.Reading, test);
        var answer = node.Reference(node.Columns.Count - 1);
        // A value that can fail does so in its own place, where CASE may avoid it.
        return test is not { Value.Kind: ExprKind.Call } ? answer
            : Functions.Call("case", Functions.Call("is null", test.Value), Expr.Literal(default, answer.Type), answer);

        bool ComputesIt(ClockNode other) => other.Reading.IsSame(clock.Reading)
            && other.Test?.Comparison == clock.Comparison && other.Test?.Value.IsSame(arguments[0]) != false;
    }

    /// <summary>The column of a group key or an aggregate; null for an expression that is computed from them.</summary>
    private Expr? GroupedColumn(Expr expr, List<Expr> groups, List<Expr> calls)
    {
        if (groups.FindIndex(expr.IsSame) is >= 0 and var key)
            return Node.Reference(key);
        return expr.Kind switch
        {
            ExprKind.Aggregate => Node.Reference(Node.Columns.Count - calls.Count + calls.FindIndex(expr.IsSame)),
            ExprKind.Column => throw new SqlException(SqlState.GroupingError,
                $"column \"{expr.Name}\" must appear in the GROUP BY clause or be used in an aggregate function",
                expr.At),
            _ => null,
        };
    }

    private Expr LastColumn() => Node.Reference(Node.Columns.Count - 1);

    private IEnumerable<Expr> Parts() => Exprs.SelectMany(expr => expr.Descendants);

    private List<Expr> CallsOf(ExprKind kind) =>
        Clauses.Limited(Parts().Where(it => it.Kind == kind), "aggregates or window functions");

    private void Replace(Func<Expr, Expr?> replacement)
    {
        for (var i = 0; i < Exprs.Count; i++)
            Exprs[i] = Exprs[i].Rewrite(replacement);
    }
}
