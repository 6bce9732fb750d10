using Millrace.Streams.Expressions;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Binding;

// The aggregates that are written with WITHIN GROUP.
public sealed partial class Binder
{
    private Expr BindOrderedSet(Term call, Scope scope)
    {
        if (call.Over is not null || call.IsDistinct || call.OrderBy.Count > 0)
            throw SqlException.Unsupported("WITHIN GROUP with OVER, DISTINCT or a second ORDER BY");
        var direct = Array.ConvertAll(call.Args, arg => BindOperand(arg, scope, $"the arguments of {call.Text}"));
        var values = call.WithinGroup.Select(key => BindTerm(key.Term, scope).Typed()).ToArray();
        var filter = BindCondition(call.Filter, scope, "FILTER");
        CheckOperands([.. values, filter], isWindow: false);
        return (call.Text, direct, values) switch
        {
            ("mode", [], [var value]) => OfOrderedValues(call, "mode", value.Type, value, filter),
            (Percentiles.Continuous, [var fractions], [{ Type.IsNumber: true } value]) =>
                BindPercentile(call, fractions, value.Cast(SqlType.Double), filter),
            (Percentiles.Continuous, [var fractions], [{ Type.Kind: TypeKind.Interval or TypeKind.Time } value]) =>
                BindPercentile(call, fractions, value.Cast(SqlType.Interval), filter),
            (Percentiles.Discrete, [var fractions], [var value]) => BindPercentile(call, fractions, value, filter),
            ("rank" or "dense_rank" or "percent_rank" or "cume_dist", _, _) when direct.Length == values.Length =>
                BindHypotheticalRank(call, direct, values, filter),
            _ => throw new SqlException(SqlState.UndefinedFunction,
                $"function {call.Text}({TypesOf(direct)}) WITHIN GROUP (ORDER BY {TypesOf(values)}) does not exist"),
        };
    }

    private static string TypesOf(Expr[] values) => string.Join(", ", values.Select(value => value.Type.Plain));

    private static Expr BindPercentile(Term call, Expr fractions, Expr value, Expr filter)
    {
        var isArray = fractions.Type.Kind == TypeKind.Array;
        var type = isArray ? SqlType.ArrayOf(value.Type) : value.Type;
        fractions = fractions.Expect(isArray ? SqlType.ArrayOf(SqlType.Double) : SqlType.Double, "the fraction");
        if (fractions.Kind != ExprKind.Literal)
            return Percentiles.OfArray(
                call.Text, type, fractions, Functions.Unkeyed(OfOrderedValues(call, "array_agg", null, value, filter)));
        Percentiles.Check(fractions.Value);
        return OfOrderedValues(call, call.Text, type, value, filter, fractions.Value);
    }

    /// <summary>Aggregates the values that are not NULL, each paired with its sort key.</summary>
    /// <param name="type">Null for an array of the pairs.</param>
    private static Expr OfOrderedValues(
        Term call, string function, SqlType? type, Expr value, Expr filter, Datum constant = default)
    {
        var pair = Functions.Keyed(value, [SortKeyOf(value, call.WithinGroup[0])]);
        filter = Functions.And([.. filter.Conjuncts, Functions.Call("not", Functions.Call("is null", value))]);
        var aggregate = new AggregateCall(function, type ?? SqlType.ArrayOf(pair.Type), pair, filter, false);
        return new PendingCall(aggregate with { Constant = constant }, null).ToExpr(call.At);
    }

    /// <summary>The rank that one more row would have follows from counting the rows before it.</summary>
    private static Expr BindHypotheticalRank(Term call, Expr[] direct, Expr[] values, Expr filter)
    {
        var types = values.Zip(direct, (a, b) => Coercions.CommonType([a.Type, b.Type], call.Text).Plain).ToList();
        var row = SortBytes(values);
        var comesFirst = Functions.Call(call.Text == "cume_dist" ? "<=" : "<", row, SortBytes(direct));
        var earlier = AggregateCall.Count(Functions.And([.. filter.Conjuncts, comesFirst]));
        var before = Pending(call.Text == "dense_rank" ? earlier with { Argument = row, IsDistinct = true } : earlier);
        var all = Pending(AggregateCall.Count(filter)).Cast(SqlType.Double);
        var rank = Functions.Call("+", before, Number(1));
        return call.Text switch
        {
            "percent_rank" => Functions.Call("/", before, Functions.Call("greatest", all, Number(1))),
            "cume_dist" => Functions.Call("/", rank, Functions.Call("+", all, Number(1))),
            _ => rank,
        };

        Expr SortBytes(Expr[] keys) =>
            Functions.SortBytes([.. keys.Zip(types, Coercions.Cast).Zip(call.WithinGroup, SortKeyOf)]);

        Expr Pending(AggregateCall count) => new PendingCall(count, null).ToExpr(call.At);
    }
}
