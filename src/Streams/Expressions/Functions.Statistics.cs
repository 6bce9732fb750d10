using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

/// <summary>Aggregates that are computed from others.</summary>
public static partial class Functions
{
    internal static IEnumerable<string> RegressionNames =>
    [
        "corr", "covar_pop", "covar_samp", "regr_avgx", "regr_avgy", "regr_count", "regr_intercept", "regr_r2",
        "regr_slope", "regr_sxx", "regr_sxy", "regr_syy",
    ];

    /// <summary>Computes a statistic of pairs from exact sums, which allow retractions.</summary>
    internal static Expr Regression(string name, Expr[] args, Func<string, Expr, Expr> aggregate)
    {
        var y = Paired(args[0], args[1]);
        var x = Paired(args[1], args[0]);
        var count = aggregate("count", x);
        var xx = Deviations(x, x);
        var xy = Deviations(x, y);
        var yy = Deviations(y, y);
        return name switch
        {
            "regr_count" => count,
            "regr_avgx" => Ratio(Sum(x), count),
            "regr_avgy" => Ratio(Sum(y), count),
            "regr_sxx" => Ratio(xx, count),
            "regr_sxy" => Ratio(xy, count),
            "regr_syy" => Ratio(yy, count),
            "covar_pop" => Ratio(Ratio(xy, count), count),
            "covar_samp" => Ratio(Ratio(xy, count), Call("-", count, Integer(1))),
            "regr_slope" => Ratio(xy, xx),
            "regr_intercept" => Ratio(Call("-", Call("*", Sum(y), xx), Call("*", Sum(x), xy)), Call("*", count, xx)),

            // A horizontal line fits perfectly, unless all points have one x too.
            "regr_r2" => Call("coalesce", Ratio(Call("*", xy, xy), Call("*", xx, yy)), Ratio(xx, xx)),
            _ => Ratio(xy, Call("sqrt", Call("*", xx, yy).Cast(SqlType.Double))),
        };

        Expr Paired(Expr value, Expr other) =>
            Call("case", Call("is null", other), Expr.Literal(default, SqlType.Numeric),
                value.Expect(SqlType.Double, $"argument of {name}").Cast(SqlType.Numeric));

        Expr Sum(Expr value) => aggregate("sum", value);

        // The sum of the products of the deviations from the means, times the count.
        Expr Deviations(Expr a, Expr b) => Call("-", Call("*", count, Sum(Call("*", a, b))), Call("*", Sum(a), Sum(b)));

        static Expr Ratio(Expr a, Expr b) =>
            Call("/", a.Cast(SqlType.Double), Call("nullif", b.Cast(SqlType.Double), Integer(0)));
    }

    /// <summary>The result of bit_and, bit_or or bit_xor, given the array of a group's values.</summary>
    internal static Expr CombinedBits(string name, Expr values)
    {
        Func<long, long, long> combine = name switch
        {
            "bit_and" => (a, b) => a & b,
            "bit_or" => (a, b) => a | b,
            _ => (a, b) => a ^ b,
        };
        return Expr.Call(name, values.Type.Leaf, [values], Strict(all => all.Items.Where(it => !it.IsNull)
            .DefaultIfEmpty().Aggregate((a, b) => Datum.Of(combine(a.Long, b.Long)))));
    }
}
