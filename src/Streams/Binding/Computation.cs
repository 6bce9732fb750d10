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

    public void Group(IEnumerable<Expr> keys)
    {
        var calls = Distinct(CallsOf(ExprKind.Aggregate));
        var groups = Distinct(keys);

        // As in PostgreSQL, grouping by a key allows the columns that depend on it.
        if (Node.Keys.Any(key => key.Length > 0 && key.All(column => groups.Exists(Node.Reference(column).IsSame))))
            groups.AddRange(
                Distinct(Exprs.SelectMany(ColumnsOutsideAggregates).Where(it => !groups.Exists(it.IsSame))));
        Node = new AggregateNode(
            Node, groups.ConvertAll(Coercions.AsKey), calls.ConvertAll(call => PendingCall.Of(call).Call), onClose);
        Replace(expr => GroupedColumn(expr, groups, calls));
    }

    /// <summary>Joins the subqueries, and then adds a node for each distinct call of predict.</summary>
    public void AddSubqueriesAndModels()
    {
        Replace(expr =>
        {
            if (expr.Detail is not PendingSubquery subquery)
                return null;
            Node = rewriter.Join(JoinKind.Left, Node, subquery.Plan, []);
            return LastColumn();
        });

        // The innermost call is first, since one prediction can be the input of another.
        while (Parts().LastOrDefault(it => it.Kind == ExprKind.Prediction) is { Detail: PendingPrediction model } call)
        {
            Clauses.Forbid(call.Args[0], "the input of predict", ExprKind.Window);
            Node = new ModelNode(Node, model.Endpoint, call.Args[0]);
            Replace(expr => expr.IsSame(call) ? LastColumn() : null);
        }
    }

    /// <summary>Filters by the last expression, and removes it.</summary>
    public void FilterByLast()
    {
        Node = rewriter.Filter(Node, [Exprs[^1]]);
        Exprs.RemoveAt(Exprs.Count - 1);
    }

    /// <summary>Adds a node for each distinct window.</summary>
    public void AddWindowFunctions()
    {
        var open = Distinct(CallsOf(ExprKind.Window));
        while (open is [var first, ..])
        {
            var frame = PendingCall.Of(first).Window!;
            var calls = open.FindAll(call => PendingCall.Of(call).Window!.IsSame(frame));
            open.RemoveAll(calls.Contains);
            var width = Node.Columns.Count;
            Node = new OverNode(Node, frame, calls.ConvertAll(call => PendingCall.Of(call).Call), onClose);
            Replace(expr => calls.FindIndex(expr.IsSame) is >= 0 and var index ? Node.Reference(width + index) : null);
        }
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

    /// <summary>The column of a group key or an aggregate; null for an expression that is computed from them.</summary>
    private Expr? GroupedColumn(Expr expr, List<Expr> groups, List<Expr> calls)
    {
        if (groups.FindIndex(expr.IsSame) is >= 0 and var key)
            return Node.Reference(key);
        return expr.Kind switch
        {
            ExprKind.Aggregate => Node.Reference(groups.Count + calls.FindIndex(expr.IsSame)),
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
