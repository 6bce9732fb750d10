using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Rewriting;
using Millrace.Streams.Syntax;

namespace Millrace.Streams.Binding;

// The condition of an outer join decides which rows are unmatched, so its subqueries cannot be computed after it.
public sealed partial class Binder
{
    private static IEnumerable<Expr> SubqueriesOf(Expr expr) =>
        expr.Kind == ExprKind.Subquery ? [expr] : expr.Args.SelectMany(SubqueriesOf);

    private PlanNode JoinOnSubqueries(JoinKind kind, PlanNode left, PlanNode right, Correlation? lateral, Expr on)
    {
        var width = left.Columns.Count;
        var isLateral = lateral is { Arguments.Count: > 0 };
        if (!isLateral && !SubqueriesOf(on).Any(ReadsBothSides))
            return JoinOnColumnsOfSubqueries(kind, left, right, on);
        if (isLateral || kind is not (JoinKind.Right or JoinKind.Full))
            return JoinMatchesOfEachRow(kind, left, right, isLateral ? lateral : null, on);
        var mirrored = on.Rewrite(
            it => it.Kind == ExprKind.Column ? it.Shift(it.Index < width ? right.Columns.Count : -width) : null);
        if (kind == JoinKind.Right)
        {
            var swapped = JoinMatchesOfEachRow(JoinKind.Left, right, left, null, mirrored);
            return _rewriter.MoveToEnd(swapped, 0, right.Columns.Count);
        }

        // A full join is a left join and the right rows without a match. Each of the two reads both sides.
        left = SubqueryRules.Repeatable(left, _rewriter);
        right = SubqueryRules.Repeatable(right, _rewriter);
        var unmatched = JoinMatchesOfEachRow(JoinKind.Anti, right, left, null, mirrored);
        var nulls = left.Columns.Select(column => Expr.Literal(default, column.Type));
        return new UnionNode(JoinMatchesOfEachRow(JoinKind.Left, left, right, null, on),
            _rewriter.Project(unmatched, [.. nulls, .. unmatched.References()]));

        bool ReadsBothSides(Expr subquery) => subquery.Columns.Any(it => it < width) && !left.Provides(subquery);
    }

    /// <summary>Each subquery becomes a column of the one side that it reads, and the join stays as it is.</summary>
    private PlanNode JoinOnColumnsOfSubqueries(JoinKind kind, PlanNode left, PlanNode right, Expr on)
    {
        var width = left.Columns.Count;
        var ofLeft = SubqueriesOf(on).Distinct().Where(it => it.Columns.Any(column => column < width)).ToList();
        var ofRight = SubqueriesOf(on).Except(ofLeft).ToList();
        var newLeft = Compute(left, ofLeft);
        var newRight = Compute(right, ofRight.Select(it => it.Shift(-width)));
        newLeft.AddSubqueriesAndModels();
        newRight.AddSubqueriesAndModels();
        var newWidth = newLeft.Node.Columns.Count;
        var condition = on.Rewrite(it => it.Kind switch
        {
            ExprKind.Subquery when ofLeft.Contains(it) => newLeft.Exprs[ofLeft.IndexOf(it)],
            ExprKind.Subquery => newRight.Exprs[ofRight.IndexOf(it)].Shift(newWidth),
            ExprKind.Column => it.ShiftFrom(width, newWidth - width),
            _ => null,
        });
        var join = _rewriter.Join(kind, newLeft.Node, newRight.Node, [condition]);
        if (kind is JoinKind.Semi or JoinKind.Anti)
            return _rewriter.FirstColumns(join, width);
        var columns = join.References().ToList();
        return _rewriter.Project(join, [.. columns[..width], .. columns.Slice(newWidth, right.Columns.Count)]);
    }

    /// <summary>Joins as with LATERAL (SELECT * FROM right WHERE condition) ON true.</summary>
    /// <param name="lateral">What the right side reads from the left row; null if it reads nothing.</param>
    private PlanNode JoinMatchesOfEachRow(JoinKind kind, PlanNode left, PlanNode right, Correlation? lateral, Expr on)
    {
        var width = left.Columns.Count;
        var correlation = lateral ?? new Correlation(Scope.Of(left), _correlation);

        // The right side has numbered the values of the query around the join already, so they keep their places.
        if (lateral is null && right.IsCorrelated)
        {
            foreach (var value in _correlation!.Arguments.ToList())
                correlation.Pass(_correlation.Pass(value));
        }
        var condition = on.Rewrite(it => it.Kind switch
        {
            ExprKind.Column when it.Index >= width => it.Shift(-width),
            ExprKind.Column or ExprKind.Outer => correlation.Pass(it),
            _ => null,
        });
        return Join(kind, left, Filtered(Scope.Of(right), [.. condition.Conjuncts]), correlation, []);
    }
}
