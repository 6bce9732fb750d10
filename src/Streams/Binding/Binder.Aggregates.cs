using Millrace.Streams.Expressions;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Binding;

public sealed partial class Binder
{
    private const int MaxLag = 1000;

    private Expr BindAggregate(Term term, Expr[] args, Scope scope)
    {
        var name = term.Text;
        var filter = BindCondition(term.Filter, scope, "FILTER");
        var frame = term.Over is null ? null : BindFrame(term, scope);
        var order = BindSortKeys(OrderOf(term), scope);
        if (term is { Text: "array_agg" or "string_agg", Over: null, OrderBy: [], IsDistinct: false })
            order = [.. scope.OrderBy];
        CheckOperands(
            [.. args, filter, .. frame?.Keys ?? [], .. order.Select(key => key.Expr)], isWindow: frame is not null);
        var value = args.FirstOrDefault()?.Typed() ?? Expr.True;
        if (term.IsDistinct && !order.All(key => IsArgument(key.Expr, term, value)))
            throw new SqlException(SqlState.SyntaxError, "with DISTINCT, an aggregate can order only by its argument");
        if (name == "string_agg" && (value.Type.IsPadded || value.Type == SqlType.Citext))
            value = value.Cast(SqlType.Text);
        order = OwnOrderOf(term, value) is { } own ? [new SortKey(own, IsDescending: false, NullsFirst: false)] : order;

        // These aggregate pairs of a sort key and the value, which are never NULL.
        if (name is "string_agg" or "min" or "max" && order.Count > 0)
            filter = Functions.And([.. filter.Conjuncts, Functions.Call("not", Functions.Call("is null", value))]);
        return (name, args.Length) switch
        {
            ("array_agg", 1) when order.Count > 0 => Unique(Ordered(name)),
            ("last_value", 1) when frame is { IsRows: true, Extent: null } => value,
            ("first_value" or "last_value", 1) => Ordered(name == "first_value" ? "min" : "max"),
            ("count", 0) or ("row_number" or "rank" or "dense_rank", 0) => Make(name, value, SqlType.BigInt),
            ("lag" or "lead", >= 1 and <= 3) =>
                Lag(args.Length == 1 ? 1 : Constant(term.Args[1], SqlType.BigInt, 1)!.Value),
            ("bool_and" or "every" or "bool_or", 1) =>
                Make(name == "bool_or" ? "max" : "min", value.Expect(SqlType.Boolean, $"argument of {name}")),
            ("string_agg", 2) when order.Count > 0 && value.Type.Kind == TypeKind.Text
                && args[1].Kind == ExprKind.Literal =>
                Functions.Call("array_to_string", Unique(Ordered("array_agg")), Functions.Call("concat", args[1])),
            ("string_agg", 2) => args[1].Typed() is { Kind: ExprKind.Literal, Type.Kind: TypeKind.Text } delimiter
                ? Make(name, value, constant: delimiter)
                : throw SqlException.Unsupported("a delimiter that is not a constant text"),
            ("stddev" or "stddev_samp" or "stddev_pop" or "variance" or "var_samp" or "var_pop", 1)
                when value.Type.IsNumber && !term.IsDistinct =>
                Functions.Variance(name, value, (of, arg) => Make(of, arg), _context.HasReleasedFunctions),
            ("sum" or "avg", 1) when value.Type.Kind == TypeKind.Interval => _context.HasReleasedFunctions
                ? Make(name, Functions.AsReleasedInterval(value))
                : Functions.IntervalTotal(name, value, term.IsDistinct, (of, arg) => Make(of, arg)),
            ("min" or "max", 1) when order.Count > 0 => Ordered(name),
            ("count" or "sum" or "avg" or "min" or "max" or "array_agg", 1) =>
                Make(name, term.IsDistinct ? value.AsKey() : value),
            (AggregateCall.LastingCount or AggregateCall.FirstValues, 1) when frame is null => Make(name, value),
            ("nth_value", 2) => Make(name, value, value.Type, Number(Constant(term.Args[1], SqlType.BigInt, 1)!.Value)),
            ("ntile", 1) or ("percent_rank" or "cume_dist", 0) => BindDistribution(term, frame!),
            _ => DerivedAggregate(term, args, (of, arg) => Make(of, arg, of == "min" ? arg.Type : null)),
        };

        Expr Make(string function, Expr arg, SqlType? type = null, Expr? constant = null)
        {
            type ??= AggregateCall.TypeOf(function, arg.Type) ?? throw Functions.Undefined(name, args);
            var call = new AggregateCall(function, type, arg, filter, term.IsDistinct);
            return new PendingCall(call with { Constant = constant?.Value ?? default }, frame).ToExpr(term.At);
        }

        Expr Ordered(string function) => Functions.Unkeyed(Make(function, Functions.Keyed(value, order)));

        Expr Unique(Expr array) => term.IsDistinct ? Functions.DistinctIgnoringCase(array) : array;

        Expr Lag(long offset)
        {
            var lag = offset <= MaxLag ? Make("lag", value, value.Type, Number(offset))
                : throw new SqlException(SqlState.LimitExceeded, $"the offset of {name} must be at most {MaxLag}");
            return args.Length < 3 ? lag : Functions.Call("case",
                Functions.Call(">", Make("row_number", Expr.True, SqlType.BigInt), Number(offset)), lag, args[2]);
        }
    }

    /// <param name="value">What the call aggregates. For a user's aggregate, that is a row of its arguments.</param>
    private bool IsArgument(Expr sortKey, Term call, Expr value)
    {
        Expr[] arguments = value.Is("row") && OverloadsOf(call).Any(IsFold) ? [.. value.Args] : [value];
        return arguments.Any(argument => sortKey.IsSame(argument.AsKey().AsOrdered()));
    }

    private static Expr DerivedAggregate(Term call, Expr[] args, Func<string, Expr, Expr> aggregate) =>
        (call.Text, args) switch
        {
            ("any_value", [var value]) => aggregate("min", value.Typed()),
            ("bit_and" or "bit_or" or "bit_xor", [{ Type.IsInteger: true } value]) =>
                Functions.CombinedBits(call.Text, aggregate("array_agg", value)),
            (var name, [_, _]) when Functions.RegressionNames.Contains(name) && !call.IsDistinct =>
                Functions.Regression(name, args, aggregate),
            _ => throw Functions.Undefined(call.Text, args),
        };

    private static void CheckOperands(List<Expr> operands, bool isWindow)
    {
        const string Place = "the arguments of an aggregate or a window function";
        foreach (var operand in operands)
        {
            if (isWindow)
                Clauses.Forbid(operand, Place, ExprKind.Window, ExprKind.Set);
            else
                Clauses.RequireScalarOrSubquery(operand, Place);
        }

        // In PostgreSQL, such an aggregate belongs to the outer query.
        var readsOnlyOuter = operands.Exists(it => it.Has(ExprKind.Outer)) && !operands.Exists(it => it.Columns.Any());
        if (readsOnlyOuter && !isWindow)
            throw SqlException.Unsupported("an aggregate in a subquery that reads only the outer query");
    }

    /// <summary>The order in which a call sees its values, if its result depends on that.</summary>
    private IReadOnlyList<OrderTerm> OrderOf(Term call)
    {
        var collectsWindow = call is
        { Text: "array_agg" or "string_agg", Over: not null, OrderBy.Count: 0, IsDistinct: false };
        return collectsWindow || call.Text is "first_value" or "last_value" ? WindowOf(call).OrderBy : call.OrderBy;
    }

    private List<SortKey> BindSortKeys(IEnumerable<OrderTerm> keys, Scope scope) =>
        [.. keys.Select(key => SortKeyOf(BindTerm(key.Term, scope), key))];
}
