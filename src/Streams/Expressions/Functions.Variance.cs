using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

public static partial class Functions
{
    /// <summary>
    /// What NaN and the infinities add to a sum of squares. The squares of 2^63 finite doubles cannot outweigh it, so
    /// the sum is negative exactly while a group has such a value, and the state needs no further aggregate.
    /// </summary>
    private static Datum NonFiniteSquare => Datum.Of(new Numeric(-Numeric.Power(700), 0));

    /// <summary>Computes a variance from exact sums, which allow retractions and lose no digits.</summary>
    /// <param name="isReleased">Whether a root has only the digits of a double, as in release 0.2.0.</param>
    internal static Expr Variance(string name, Expr value, Func<string, Expr, Expr> aggregate, bool isReleased)
    {
        var x = value.Type.IsFloat ? FinitePart(value) : value.Cast(SqlType.Numeric);
        var square = Call("*", x, x);
        if (value.Type.IsFloat)
            square = Call("case", IsFinite(value), square, Call("case", Call("is null", value), x,
                Expr.Literal(NonFiniteSquare, SqlType.Numeric)));
        var count = aggregate("count", x).Cast(SqlType.Numeric);
        var sum = aggregate("sum", x);
        var squares = aggregate("sum", square);
        var zero = Expr.Literal(Datum.Of(0), SqlType.Integer);
        var degrees = name.EndsWith("_pop", StringComparison.Ordinal) ? count
            : Call("-", count, Expr.Literal(Datum.Of(1), SqlType.Integer));
        var divisor = Call("nullif", Call("*", count, degrees), zero);
        var variance = Call("/", Call("-", Call("*", count, squares), Call("*", sum, sum)), divisor);
        var isRoot = name.StartsWith("std", StringComparison.Ordinal);
        if (!value.Type.IsFloat && !isReleased)
            return Expr.Call(isRoot ? "stddev_of" : "variance_of", SqlType.Numeric, [variance], Strict(a =>
                a.Numeric.Unscaled.IsZero ? Datum.OfScaled(0, 0)
                : isRoot ? NumericMath.Sqrt(a.Numeric, a.Numeric.Scale) : a));
        var result = isRoot ? Call("sqrt", variance) : variance;
        if (!value.Type.IsFloat)
            return result.Cast(SqlType.Numeric);
        var isNaN = Call("and", Call("<", squares, zero), Call(">", degrees, zero));
        return Call("case", isNaN, Expr.Literal(Datum.Of(double.NaN), SqlType.Double), result.Cast(SqlType.Double));
    }

    private static Expr IsFinite(Expr value) =>
        Expr.Call("is_finite", SqlType.Boolean, [value], Strict(a => Datum.Of(double.IsFinite(a.Double))));

    /// <summary>A float as a numeric, and 0 for NaN and the infinities.</summary>
    private static Expr FinitePart(Expr value)
    {
        var convert = Casts.Find(value.Type, SqlType.Numeric)!;
        return Expr.Call("finite_part", SqlType.Numeric, [value],
            Strict(a => double.IsFinite(a.Double) ? convert(a) : Datum.OfScaled(0, 0)));
    }
}
