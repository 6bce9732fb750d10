using Millrace.Streams.Expressions;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Binding;

/// <summary>What the clauses of a query may contain.</summary>
internal static class Clauses
{
    /// <summary>Refuses everything that needs a node of its own.</summary>
    public static void RequireScalar(Expr expr, string place) =>
        Forbid(expr, place, ExprKind.Aggregate, ExprKind.Window, ExprKind.Subquery, ExprKind.Prediction, ExprKind.Set);

    /// <summary>The same, but allows subqueries.</summary>
    public static void RequireScalarOrSubquery(Expr expr, string place) =>
        Forbid(expr, place, ExprKind.Aggregate, ExprKind.Window, ExprKind.Prediction, ExprKind.Set);

    public static void Forbid(Expr expr, string place, params ExprKind[] kinds)
    {
        if (expr.Descendants.FirstOrDefault(it => kinds.Contains(it.Kind)) is not { } found)
            return;
        throw found.Kind switch
        {
            ExprKind.Aggregate =>
                new SqlException(SqlState.GroupingError, $"aggregate functions are not allowed in {place}", found.At),
            ExprKind.Window =>
                new SqlException(SqlState.WindowingError, $"window functions are not allowed in {place}", found.At),
            ExprKind.Set => SqlException.Unsupported(
                $"a set-returning function in {place}", found.At, $"Write it in FROM: FROM t, {found.Name}(...)."),
            ExprKind.Prediction => SqlException.Unsupported(
                $"predict in {place}", found.At, "Call it in the select list of a subquery."),
            _ when found.Detail is PendingClock => SqlException.Unsupported($"now() in {place}", found.At),
            _ => SqlException.Unsupported($"a subquery in {place}", found.At),
        };
    }

    public static List<T> Limited<T>(IEnumerable<T> items, string what) =>
        items.Take(Limits.Columns + 1).ToList() is { Count: <= Limits.Columns } list ? list
            : throw new SqlException(SqlState.LimitExceeded, $"a query can have at most {Limits.Columns} {what}");
}
