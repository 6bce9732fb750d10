using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

/// <summary>The calls that only the planner writes.</summary>
public static partial class Functions
{
    internal const string IdenticalName = "is identical to";

    /// <summary>Whether two values are the same to the last digit, or both are NULL. It can be a join's key.</summary>
    internal static Expr Identical(Expr a, Expr b) => Expr.Call(IdenticalName, SqlType.Boolean, [a, b], all =>
    {
        var left = new RowWriter();
        var right = new RowWriter();
        return row =>
            Datum.Of(left.Reset().Value(all[0](row)).Span.SequenceEqual(right.Reset().Value(all[1](row)).Span));
    });

    /// <summary>The value of a scalar subquery, given a struct of the number of its rows and one of them.</summary>
    internal static Expr OnlyRow(Expr rows) => Expr.Call("only_row", rows.Type.Fields[1].Type, [rows], Strict(it =>
        it.Items[0].Long <= 1 ? it.Items[1] : throw new SqlException(
            SqlState.CardinalityViolation, "more than one row returned by a subquery used as an expression")));

    /// <summary>An array with a number of elements, by which UNNEST repeats a row.</summary>
    internal static Expr Copies(Expr count) => Expr.Call("copies", SqlType.ArrayOf(SqlType.Boolean), [count],
        Strict(it => Datum.Of(new Datum[Math.Max(0, it.Long)])));

    internal static Expr Integer(int value) => Expr.Literal(Datum.Of(value), SqlType.Integer);
}
