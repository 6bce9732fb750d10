using Millrace.Streams.Expressions;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Planning;

public sealed partial class Binder
{
    private const int MaxLag = 1000;

    private static readonly Expr Null = Expr.Literal(default, SqlType.Unknown);

    private static Expr Number(long value) =>
        Expr.Literal(Datum.Of(value), value == (int)value ? SqlType.Integer : SqlType.BigInt);

    private static void Forbid(Expr expr, string place, params ExprKind[] kinds)
    {
        switch (expr.Descendants.FirstOrDefault(it => kinds.Contains(it.Kind)))
        {
            case { Kind: ExprKind.Aggregate } call:
                throw new SqlException(SqlState.GroupingError, $"aggregate functions are not allowed in {place}",
                    call.At);
            case { Kind: ExprKind.Window } call:
                throw new SqlException(SqlState.WindowingError, $"window functions are not allowed in {place}",
                    call.At);
            case { Detail: ModelEndpoint } call:
                throw SqlException.Unsupported($"predict in {place}", call.At,
                    "Call it in the select list of a subquery.");
            case { } subquery:
                throw SqlException.Unsupported($"a subquery in {place}", subquery.At);
        }
    }

    private static SqlException UnknownTable(string table, Scope scope, Position at) =>
        new(SqlState.UndefinedTable, $"missing FROM-clause entry for table \"{table}\"", at)
        {
            Hint = SqlException.Nearest(table, scope.Columns.Select(column => column.Table).OfType<string>()),
        };

    private Expr BindCondition(Term? term, Scope scope, string place) => term is null ? Expr.True
        : Located(term.At, () => BindScalar(term, scope, place).Expect(SqlType.Boolean, $"argument of {place}"));

    private Expr BindScalar(Term term, Scope scope, string place)
    {
        var expr = BindTerm(term, scope);
        Forbid(expr, place, ExprKind.Aggregate, ExprKind.Window, ExprKind.Subquery);
        return expr;
    }

    private Expr BindTerm(Term term, Scope scope) => Nested(term.At, () =>
    {
        var expr = ++_terms > Limits.Terms ? null : term.Kind switch
        {
            TermKind.Null => Null,
            TermKind.Boolean => Expr.Literal(Datum.Of(term.Text == "true"), SqlType.Boolean),
            TermKind.String => Expr.Literal(Datum.Of(term.Text), SqlType.Unknown),
            TermKind.Number => long.TryParse(term.Text, out var integer) ? Number(integer)
                : Expr.Literal(SqlText.Parse(term.Text, SqlType.Numeric), SqlType.Numeric),
            TermKind.Parameter => BindParameter(int.Parse(term.Text, null) - 1),
            TermKind.Name => BindName(null, term.Text, term.At, scope),
            TermKind.Member => BindMember(term, scope),
            TermKind.Cast => BindCast(term, BindTerm(term.Args[0], scope)),
            TermKind.Subquery => BindSubquery(term, scope),
            TermKind.Call => BindCall(term, scope),
            _ => throw new SqlException(SqlState.SyntaxError, "* is allowed only in the select list"),
        };
        return expr?.Size <= Limits.Terms ? expr
            : throw new SqlException(SqlState.TooComplex, $"the statement has more than {Limits.Terms} terms");
    });

    private Expr BindParameter(int index)
    {
        var parameter = _context.Parameters.ElementAtOrDefault(index)
            ?? throw new SqlException(SqlState.UndefinedParameter, $"there is no parameter ${index + 1}");
        return parameter.Value is { } value ? Expr.Literal(value, parameter.Type)
            : new Expr(ExprKind.Parameter, parameter.Type, "")
            {
                Index = index,
                Detail = parameter.Type.Kind == TypeKind.Unknown
                    ? (Action<SqlType>)(type => _context.Inferred?.Invoke(index, type)) : null,
            };
    }

    private Expr BindName(string? table, string name, Position at, Scope scope) => scope.Find(table, name, at)
        ?? throw (_outer.Exists(outer => outer.Find(table, name, at) is not null)
            ? SqlException.Unsupported("a reference to the outer query in this subquery", at,
                "Use a join, or EXISTS or IN without aggregates.")
            : table is not null && !scope.HasTable(table) ? UnknownTable(table, scope, at)
            : Remedies.ForColumn(name) is { } remedy
                ? new SqlException(SqlState.UndefinedColumn, $"column \"{name}\" does not exist", at) { Hint = remedy }
            : SqlException.Unknown(SqlState.UndefinedColumn, "column", name,
                scope.Columns.Where(it => table is null || it.Table == table).Select(it => it.Name), at));

    private Expr BindMember(Term term, Scope scope)
    {
        if (term.Args[0] is { Kind: TermKind.Name } name
            && (scope.HasTable(name.Text) || scope.Find(null, name.Text, name.At) is null))
            return BindName(name.Text, term.Text, term.At, scope);
        if (term.Args[0] is { Kind: TermKind.Member, Args: [{ Kind: TermKind.Name, Text: "public" }] } table
            && !scope.HasTable("public") && scope.HasTable(table.Text))
            return BindName(table.Text, term.Text, term.At, scope);
        var value = BindTerm(term.Args[0], scope);
        var fields = value.Type.Fields.Select(field => field.Name).ToList();
        var index = FieldNames.IndexOf(fields, term.Text);
        return index < 0 ? throw SqlException.Unknown(SqlState.UndefinedColumn, "field", term.Text, fields, term.At)
            : Expr.Call("field", value.Type.Fields[index].Type, [value], Functions.Strict(it => it.Items[index]),
                index);
    }

    /// <summary>In PostgreSQL, text[] takes a literal of any number of dimensions.</summary>
    private static SqlType WithDimensionsOf(Expr value, SqlType type)
    {
        const int MaxDimensions = 6;
        if (value is not { Kind: ExprKind.Literal, Type.Kind: TypeKind.Unknown, Value.IsNull: false }
            || type is not { Kind: TypeKind.Array, Element.Kind: not TypeKind.Array })
            return type;
        var dimensions = value.Value.Text.TakeWhile(c => c is '{' or ' ').Count(c => c == '{');
        for (var i = 1; i < Math.Min(dimensions, MaxDimensions); i++)
            type = SqlType.ArrayOf(type);
        return type;
    }

    private static Expr BindCast(Term term, Expr value)
    {
        if (term.Text == "cast")
            return value.Cast(WithDimensionsOf(value, term.Type!));
        value = value.Typed();
        var cast = Expr.Column(0, value.Type, "").Cast(term.Type!).Compile();
        return Expr.Call(term.Text, term.Type!, [value], Functions.Strict(it =>
        {
            try
            {
                return cast([it]);
            }
            catch (SqlException)
            {
                return default;
            }
        }));
    }

    private Expr BindSubquery(Term term, Scope scope)
    {
        if (term.Text != "scalar")
            throw SqlException.Unsupported(
                $"{term.Text.ToUpperInvariant()} with a subquery anywhere but as a condition of WHERE, joined by AND");
        _outer.Add(scope);
        var node = BindQuery(term.Query!);
        _outer.RemoveAt(_outer.Count - 1);
        if (node.Columns.Count != 1)
            throw new SqlException(SqlState.SyntaxError, "subquery must return only one column");
        return node.Keys.Any(key => key.Length == 0)
            ? new Expr(ExprKind.Subquery, node.Columns[0].Type, "subquery") { Detail = node, At = term.At }
            : throw SqlException.Unsupported(
                "a scalar subquery that can return several rows", hint: "Use an aggregate, or add LIMIT 1.");
    }

    private Expr BindCall(Term term, Scope scope)
    {
        if (term.Text.Split('_') is ["tumble" or "hop" or "session", ("start" or "end") and var edge])
            return scope.Node is WindowNode window && term.Args is [_, .., var size]
                && Constant(size, SqlType.Interval, 1) != window.Size
                ? throw new SqlException(SqlState.GroupingError, $"{term.Text} must have the size of the GROUP BY")
                : BindName(null, $"window_{edge}", term.At, scope);
        if (term.Text is "jsonb_agg" or "json_agg")
            return Functions.Call("to_jsonb", BindCall(term with { Text = "array_agg" }, scope));
        if (term.OrderBy.Count > 0 && term.Text is not ("array_agg" or "string_agg"))
            throw SqlException.Unsupported($"ORDER BY in a call of {term.Text}");
        var args = Array.ConvertAll(term.Args, arg => BindTerm(arg, scope));
        if (term.Over is not null || AggregateCall.Names.Contains(term.Text))
            return BindAggregate(term, args, scope);
        if (term.IsDistinct || term.Filter is not null)
            throw new SqlException(SqlState.WrongObjectType, $"{term.Text} is not an aggregate function");
        return _context.Function?.Invoke(term.Text, args) ?? term.Text switch
        {
            "now" or "current_timestamp" or "localtimestamp" or "current_date" or "proctime" or "random" =>
                throw SqlException.Unsupported($"{term.Text}() in "
                    + $"{(_context.IsBatch ? "a query" : "a continuous query")}",
                    hint: "A result depends only on the records. The column _timestamp has each record's time."),
            "row_number" or "rank" or "dense_rank" or "lag" or "lead" =>
                throw new SqlException(
                    SqlState.WrongObjectType, $"window function {term.Text} requires an OVER clause"),
            "predict" => BindPredict(term, args),
            "unnest" =>
                throw SqlException.Unsupported("UNNEST in the select list", hint: "Write FROM t, UNNEST(array)."),
            _ => Functions.Call(term.Text, args),
        };
    }

    private Expr BindAggregate(Term term, Expr[] args, Scope scope)
    {
        var (filter, name) = (BindCondition(term.Filter, scope, "FILTER"), term.Text);
        var (keys, detail) = term.Over is null ? ([], new CallDetail(term.IsDistinct)) : BindOver(term, scope);
        var collectsWindow = name is "array_agg" or "string_agg"
            && term is { Over: not null, OrderBy.Count: 0, IsDistinct: false };
        var order = (collectsWindow || name is "first_value" or "last_value" ? WindowOf(term).OrderBy : term.OrderBy)
            .Select(key => (SortKeyOf(BindTerm(key.Term, scope), key).Expr, key.IsDescending, key.NullsFirst)).ToList();
        foreach (var arg in args.Concat(keys).Concat(order.Select(key => key.Expr)))
            Forbid(arg, "the arguments of an aggregate or a window function",
                term.Over is null ? [ExprKind.Aggregate, ExprKind.Window, ExprKind.Subquery] : [ExprKind.Window]);
        var value = args.FirstOrDefault()?.Typed() ?? Expr.True;
        if (term.IsDistinct && !order.All(key => key.Expr.IsSame(value.AsKey())))
            throw new SqlException(SqlState.SyntaxError, "with DISTINCT, an aggregate can order only by its argument");
        if (name == "string_agg" && value.Type.IsPadded)
            value = value.Cast(SqlType.Text);
        if (name == "string_agg" && order.Count > 0)
            filter = Functions.And([.. filter.Conjuncts, Functions.Call("not", Functions.Call("is null", value))]);
        return (name, args.Length) switch
        {
            ("array_agg", 1) when order.Count > 0 => Ordered(name),
            ("last_value", 1) when detail.IsRows => value,
            ("first_value" or "last_value", 1) => Ordered(name == "first_value" ? "min" : "max"),
            ("count", 0) or ("row_number" or "rank" or "dense_rank", 0) => Make(name, value, SqlType.BigInt),
            ("lag" or "lead", >= 1 and <= 3) =>
                Lag(args.Length == 1 ? 1 : Constant(term.Args[1], SqlType.BigInt, 1)!.Value),
            ("bool_and" or "every" or "bool_or", 1) =>
                Make(name == "bool_or" ? "max" : "min", value.Expect(SqlType.Boolean, $"argument of {name}")),
            ("string_agg", 2) when order.Count > 0 && value.Type.Kind == TypeKind.Text
                && args[1].Kind == ExprKind.Literal =>
                Functions.Call("array_to_string", Ordered("array_agg"), Functions.Call("concat", args[1])),
            ("string_agg", 2) => args[1].Typed() is { Kind: ExprKind.Literal, Type.Kind: TypeKind.Text } delimiter
                ? Make(name, value, constant: delimiter)
                : throw SqlException.Unsupported("a delimiter that is not a constant text"),
            (['s', 't', 'd', ..] or ['v', 'a', 'r', ..], 1) when value.Type.IsNumber && !term.IsDistinct
                && AggregateCall.Names.Contains(name) => Functions.Variance(name, value, (of, arg) => Make(of, arg)),
            ("count" or "sum" or "avg" or "min" or "max" or "array_agg", 1) =>
                Make(name, term.IsDistinct ? value.AsKey() : value),
            ("nth_value" or "ntile" or "percent_rank" or "cume_dist", _) =>
                throw SqlException.Unsupported($"the window function {name}"),
            _ => throw Functions.Undefined(name, args),
        };

        Expr Make(string function, Expr arg, SqlType? type = null, Expr? constant = null) =>
            new(term.Over is null ? ExprKind.Aggregate : ExprKind.Window,
                type ?? AggregateCall.TypeOf(function, arg.Type) ?? throw Functions.Undefined(name, args), function,
                [arg, filter, constant ?? Null, .. keys])
            {
                Detail = detail,
                At = term.At,
            };

        Expr Ordered(string function) => Functions.Unkeyed(Make(function, Functions.Keyed(value, order)));

        Expr Lag(long offset)
        {
            var lag = offset <= MaxLag ? Make("lag", value, value.Type, Number(offset))
                : throw new SqlException(SqlState.LimitExceeded, $"the offset of {name} must be at most {MaxLag}");
            return args.Length < 3 ? lag : Functions.Call("case",
                Functions.Call(">", Make("row_number", Expr.True, SqlType.BigInt), Number(offset)), lag, args[2]);
        }
    }

    private WindowSpec WindowOf(Term call) => call.Over!.Name is not { } name ? call.Over
        : _windows.FirstOrDefault(it => it.Name == name) ?? throw SqlException.Unknown(
            SqlState.UndefinedObject, "window", name, _windows.Select(it => it.Name!), call.At);

    private (Expr[] Keys, CallDetail Detail) BindOver(Term term, Scope scope)
    {
        _wantsTime = true;
        var (over, isAggregate) = (WindowOf(term), AggregateCall.Names.Contains(term.Text));
        if (!isAggregate && (term.IsDistinct || term.Filter is not null))
            throw SqlException.Unsupported($"DISTINCT or FILTER with {term.Text}");
        var hasFrame = isAggregate || term.Text is "first_value" or "last_value";
        var order = (hasFrame && over.IsWholePartition ? [] : over.OrderBy)
            .Select(key => SortKeyOf(BindTerm(key.Term, scope), key)).ToList();
        var (isRows, preceding) = hasFrame && !over.IsWholePartition ? (over.IsRows, over.Preceding) : (false, null);
        var distance = isRows || preceding is { Kind: TermKind.String, Text: "0" } ? SqlType.BigInt
            : order is [{ Expr.Type.IsTimestamp: true }] ? SqlType.Interval
            : preceding is null || order is [{ Expr.Type.IsInteger: true }] ? SqlType.BigInt
            : throw SqlException.Unsupported("RANGE with an offset, unless one integer or timestamp orders the rows,");

        // LEAD is LAG in the opposite order.
        var flips = term.Text == "lead";
        return ([.. over.PartitionBy.Select(key => BindTerm(key, scope).AsKey()), .. order.Select(key => key.Expr)],
            new CallDetail(term.IsDistinct, over.PartitionBy.Count,
                string.Concat(
                    order.Select(key => (key.NullsFirst != flips ? "AD" : "ad")[key.IsDescending != flips ? 1 : 0])),
                isRows, preceding is null ? null : Constant(preceding, distance, 0)));
    }
}
