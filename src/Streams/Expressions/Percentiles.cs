using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

/// <summary>Computes percentile_cont and percentile_disc from ordered values.</summary>
internal static class Percentiles
{
    public const string Continuous = "percentile_cont", Discrete = "percentile_disc";

    [ThreadStatic]
    private static Eval? _betweenIntervals;

    /// <param name="fractions">One, or an array of them.</param>
    /// <param name="valueAt">Gets the index of a fraction and a place among the values, both from 0.</param>
    public static Datum Of(string function, Datum fractions, long count, Func<int, long, Datum> valueAt)
    {
        if (fractions.Kind != DatumKind.List)
            return At(fractions, 0);
        return count == 0 ? default : Datum.Of([.. fractions.Items.Select(At)]);

        Datum At(Datum fraction, int index)
        {
            Check(fraction);
            if (fraction.IsNull || count == 0)
                return default;
            if (function == Discrete)
                return valueAt(index, Math.Max(0, (long)Math.Ceiling(fraction.Double * count) - 1));
            var place = fraction.Double * (count - 1);
            var below = (long)place;
            var low = valueAt(index, below);
            return place == below ? low : Between(low, valueAt(index, below + 1), place - below);
        }
    }

    /// <summary>The same for fractions that differ between groups, given an array of a group's values.</summary>
    public static Expr OfArray(string function, SqlType type, Expr fractions, Expr values) =>
        Expr.Call(function, type, [fractions, values], args => row => args[1](row) is { IsNull: false } all
            ? Of(function, args[0](row), all.Items.Length, (_, place) => all.Items[place]) : default);

    /// <exception cref="SqlException">A fraction is out of range.</exception>
    public static void Check(Datum fractions)
    {
        if (fractions.Kind == DatumKind.List)
            Array.ForEach(fractions.Items, Check);
        else if (fractions is { IsNull: false, Double: not (>= 0 and <= 1) })
            throw new SqlException(SqlState.OutOfRange,
                $"a percentile's fraction must be from 0 to 1, not {SqlText.Format(fractions, SqlType.Double)}");
    }

    private static Datum Between(Datum low, Datum high, double weight) => low.Kind == DatumKind.Double
        ? Datum.Of(low.Double + (weight * (high.Double - low.Double)))
        : (_betweenIntervals ??= BetweenIntervals())([low, high, Datum.Of(weight)]);

    private static Eval BetweenIntervals()
    {
        var low = Expr.Column(0, SqlType.Interval, "low");
        var distance = Functions.Call("-", Expr.Column(1, SqlType.Interval, "high"), low);
        var part = Functions.Call("*", distance, Expr.Column(2, SqlType.Double, "weight"));
        return Functions.Call("+", part, low).Compile();
    }
}
