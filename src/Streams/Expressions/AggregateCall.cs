using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

/// <summary>An aggregate or a window function over the rows of a group.</summary>
/// <param name="Name">
/// count, sum, avg, min, max, array_agg or string_agg; with OVER also row_number, rank, dense_rank or lag.
/// </param>
/// <param name="Argument">The constant true for count(*) and for the functions that number rows.</param>
/// <param name="Filter">The condition of FILTER, or the constant true.</param>
public sealed record AggregateCall(string Name, SqlType Type, Expr Argument, Expr Filter, bool IsDistinct)
{
    /// <summary>A count whose group stays when its last row is retracted, as in ksqlDB.</summary>
    internal const string LastingCount = "ksql_count";

    /// <summary>A stream's first distinct values in the order of their arrival, as in ksqlDB's COLLECT_SET.</summary>
    internal const string FirstValues = "ksql_set";

    /// <summary>The names that a query may use. The binder computes some of them from others.</summary>
    public static IReadOnlyList<string> Names { get; } =
    [
        "count", "sum", "avg", "min", "max", "bool_and", "bool_or", "every", "array_agg", "string_agg", "stddev",
        "stddev_samp", "stddev_pop", "variance", "var_samp", "var_pop",
        "any_value", "bit_and", "bit_or", "bit_xor", .. Functions.RegressionNames,
    ];

    /// <summary>The delimiter of string_agg, the offset of lag, or the fractions of a percentile.</summary>
    public Datum Constant { get; init; }

    public IEnumerable<int> Columns => Argument.Columns.Concat(Filter.Columns);

    internal bool IsOrderedSet => Name is "mode" or Percentiles.Continuous or Percentiles.Discrete;

    internal IEnumerable<Expr> Operands => [Argument, Filter];

    /// <summary>count(*), with a filter.</summary>
    internal static AggregateCall Count(Expr filter) => new("count", SqlType.BigInt, Expr.True, filter, false);

    internal static AggregateCall Min(Expr value) => new("min", value.Type, value, Expr.True, false);

    /// <summary>The same call with its argument and its filter replaced.</summary>
    internal AggregateCall Map(Func<Expr, Expr> map) => this with { Argument = map(Argument), Filter = map(Filter) };

    /// <summary>PostgreSQL's result type; null if the function does not accept the argument.</summary>
    public static SqlType? TypeOf(string name, SqlType argument) => name switch
    {
        "count" or LastingCount => SqlType.BigInt,
        "sum" when argument.Kind is TypeKind.SmallInt or TypeKind.Integer => SqlType.BigInt,
        "sum" when argument.IsFloat => argument,
        "avg" when argument.IsFloat => SqlType.Double,
        "sum" or "avg" when argument.IsNumber => SqlType.Numeric,
        "sum" or "avg" when argument.Kind == TypeKind.Interval => argument,
        "min" or "max" when argument.Kind is not (TypeKind.Json or TypeKind.Map) => argument,
        "array_agg" or FirstValues => SqlType.ArrayOf(argument),
        "string_agg" when argument.Kind == TypeKind.Text => SqlType.Text.With(argument.Collation),
        _ => null,
    };

    public override string ToString()
    {
        var noArgument = Name == "count" ? "*" : "";
        var argument = Argument == Expr.True ? noArgument : $"{Argument}";
        var filter = Filter == Expr.True ? "" : $" FILTER (WHERE {Filter})";
        return $"{Name}({(IsDistinct ? "DISTINCT " : "")}{argument}){filter}";
    }
}
