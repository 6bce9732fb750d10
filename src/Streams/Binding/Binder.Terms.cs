using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Binding;

public sealed partial class Binder
{
    private static readonly Expr Null = Expr.Literal(default, SqlType.Unknown);

    private static Expr Number(long value) =>
        Expr.Literal(Datum.Of(value), value == (int)value ? SqlType.Integer : SqlType.BigInt);

    private static SqlException UnknownTable(string table, Scope scope, Position at) =>
        new(SqlState.UndefinedTable, $"missing FROM-clause entry for table \"{table}\"", at)
        {
            Hint = SqlException.Nearest(table, scope.Columns.Select(column => column.Table).OfType<string>()),
        };

    /// <summary>Binds a condition, whose subqueries the caller joins.</summary>
    private Expr BindCondition(Term? term, Scope scope, string place) => term is null ? Expr.True
        : Located(term.At, () => BindOperand(term, scope, place).Expect(SqlType.Boolean, $"argument of {place}"));

    /// <summary>Binds a value, whose subqueries the caller joins.</summary>
    private Expr BindOperand(Term term, Scope scope, string place)
    {
        var expr = BindTerm(term, scope);
        Clauses.RequireScalarOrSubquery(expr, place);
        return expr;
    }

    private Expr BindScalar(Term term, Scope scope, string place)
    {
        var expr = BindTerm(term, scope);
        Clauses.RequireScalar(expr, place);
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
            TermKind.Parameter when _calling.Count > 0 => BindName(null, $"${term.Text}", term.At, scope),
            TermKind.Parameter => BindParameter(int.Parse(term.Text, null) - 1),
            TermKind.Name => BindName(null, term.Text, term.At, scope),
            TermKind.Member => BindMemberOrCall(term, scope),
            TermKind.Cast => BindCastToLackingType(term, scope) ?? BindCast(term, scope),
            TermKind.Subquery => BindRepeatableSubquery(term, scope),
            TermKind.Call => BindNullTest(term, scope) ?? BindCall(term, scope),
            _ => BindStar(term, scope),
        };
        if (_context.HasReleasedFunctions && expr is { Type.Kind: TypeKind.Interval, Kind: not ExprKind.Column })
            expr = Functions.AsReleasedInterval(expr);
        if (_hasPendingClock && expr?.Size <= Limits.Terms)
            expr = PendingClock.Gather(expr);
        return expr?.Size <= Limits.Terms ? Collated(expr, term)
            : throw new SqlException(SqlState.TooComplex, $"the statement has more than {Limits.Terms} terms");
    });

    private Expr BindParameter(int index)
    {
        var parameter = _context.Parameters.ElementAtOrDefault(index)
            ?? throw new SqlException(SqlState.UndefinedParameter, $"there is no parameter ${index + 1}");
        return parameter.Value is { } value ? parameter.Variable ?? Expr.Literal(value, parameter.Type)
            : new Expr(ExprKind.Parameter, parameter.Type, "")
            {
                Index = index,
                Detail = parameter.Type.Kind == TypeKind.Unknown
                    ? new UntypedParameter(type => _context.Inferred?.Invoke(index, type)) : null,
            };
    }

    private Expr BindName(string? table, string name, Position at, Scope scope)
    {
        if (scope.Find(table, name, at) is { } column)
            return column;
        var isOwnTable = table is not null && scope.HasTable(table);
        if (!isOwnTable && _correlation?.Find(table, name, at) is { } outer)
            return outer;
        if (table is not null && !scope.HasTable(table))
            throw UnknownTable(table, scope, at);
        if (table is null && name is "user" or "current_role"
            && _context.Function?.Invoke("current_user", []) is { } user)
            return user;

        // These are no reserved words here, since stored views may have columns of their names.
        if (table is null && name is "localtime" or "current_time")
            return BindCall(Term.Call(name, at), scope);
        if (table is null && BindWholeRow(name, scope, at) is { } row)
            return row;
        if (Remedies.ForColumn(name) is { } remedy)
            throw new SqlException(SqlState.UndefinedColumn, $"column \"{name}\" does not exist", at) { Hint = remedy };
        var known = scope.Columns.Where(it => table is null || it.Table == table).Select(it => it.Name);
        throw SqlException.Unknown(SqlState.UndefinedColumn, "column", name, known, at);
    }

    private Expr BindMember(Term term, Scope scope)
    {
        if (term.Args[0] is { Kind: TermKind.Name } name && IsTable(name, scope))
            return BindName(name.Text, term.Text, term.At, scope);
        if (term.Args[0] is { Kind: TermKind.Member } table && scope.HasTable(table.Text)
            && IsSchema(table.Args[0], scope))
            return BindName(table.Text, term.Text, term.At, scope);
        var value = BindTerm(term.Args[0], scope);
        var fields = value.Type.Fields.Select(field => field.Name).ToList();
        var index = FieldNames.IndexOf(fields, term.Text);
        return index < 0 ? throw SqlException.Unknown(SqlState.UndefinedColumn, "field", term.Text, fields, term.At)
            : Functions.FieldOf(value, index);
    }

    /// <summary>Whether the name before a dot is no column. Only a struct hides a table of an outer query.</summary>
    private bool IsTable(Term name, Scope scope)
    {
        var mayBeStruct = scope.Columns.Any(
            it => it.Type.Kind == TypeKind.Struct && it.Name.Equals(name.Text, StringComparison.OrdinalIgnoreCase));
        if (!scope.HasTable(name.Text) && _correlation?.HasRow(name.Text) == true)
            return false;
        return scope.HasTable(name.Text) || (_correlation is not null && !mayBeStruct)
            || scope.Find(null, name.Text, name.At) is null;
    }

    /// <summary>Whether what precedes a table's name is its schema, alone or after the database.</summary>
    private static bool IsSchema(Term term, Scope scope) => term.Kind == TermKind.Member
        ? term.Args[0] is { Kind: TermKind.Name, Text: "millrace" } && IsSchema(term.Args[0], scope)
        : term.Kind == TermKind.Name && !scope.HasTable(term.Text)
            && (term.Text == "public" || scope.Find(null, term.Text, term.At) is null);

    /// <summary>Binds the few casts to types that SQL here lacks; null for any other.</summary>
    private Expr? BindCastToLackingType(Term cast, Scope scope) => cast switch
    {
        { Args: [{ Kind: TermKind.Null }], Type.Leaf.Name: { } name } when name.Split('.')[^1] is "tsvector" or "xml"
            or "hstore" or "geometry" or "geography" or "point" or "money" && _context.FindType(name) is null => Null,
        { Text: "cast", Type.IsInteger: true, Args: [{ Type: { Name: "bit" } bits, Args: [var text] }] } =>
            Functions.IntegerOfBits(BindTerm(text, scope), bits.Precision, cast.Type),
        _ => null,
    };

    private Expr BindCast(Term term, Scope scope)
    {
        // PostgreSQL before version 10 stored CURRENT_DATE as 'now'::text::date, and its views keep that.
        var isClock = !_context.HasReleasedMeaning
            && term.Type is { Kind: TypeKind.Date or TypeKind.Time } or { IsTimestamp: true }
            && term.Args[0] is { Type.Kind: TypeKind.Text, Args: [{ Kind: TermKind.String, Text: "now" }] };
        var value = BindTerm(isClock ? Term.Call("now", term.At) : term.Args[0], scope);
        if (value.Type.Kind == TypeKind.Struct && term.Type?.Name == "record")
            return value;
        var type = Resolve(term.Type!);
        if (term.Text == "cast" && (Functions.RangeCast(value, type) ?? Functions.InetText(value, type)) is { } read)
            return read;
        value = OperandOfCast(value, type);

        // Over topics, ROW(...) is a struct, whose text is JSON.
        var isNewRow = term.Args[0] is { Kind: TermKind.Call, Text: "row" } && Meaning.Current.Source() is not null;
        if ((value.Type.IsRow || isNewRow) && type.Kind == TypeKind.Text)
            value = Functions.RowText(value);
        if (term.Text == "cast")
        {
            var keepsDimensions = !_context.HasReleasedFunctions || value.Type.Kind != TypeKind.Array;
            return _context.Cast?.Invoke(value, type)
                ?? value.Cast(keepsDimensions ? Coercions.WithDimensionsOf(value, type) : type);
        }
        value = value.Typed();
        var cast = Expr.Column(0, value.Type, "").Cast(type).Compile();
        return Expr.Call(term.Text, type, [value], Functions.Strict(it =>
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

    private Expr BindCall(Term term, Scope scope)
    {
        if (term.Text.Split('_') is ["tumble" or "hop" or "session", ("start" or "end") and var edge])
            return scope.Node is WindowNode window && term.Args is [_, .., var size]
                && Constant(size, SqlType.Interval, 1) != window.Size
                ? throw new SqlException(SqlState.GroupingError, $"{term.Text} must have the size of the GROUP BY")
                : BindName(null, $"window_{edge}", term.At, scope);
        if (term.WithinGroup.Count > 0)
            return BindOrderedSet(term, scope);
        if (term.Text == "row" && term.Args.Any(arg => arg.Kind == TermKind.Star))
            return BindRowOfRows(term, scope);
        if (term.Text is "jsonb_agg" or "json_agg")
            return Functions.Call("to_jsonb", BindCall(term with { Text = "array_agg" }, scope));
        if (term is { Text: "jsonb_object_agg" or "json_object_agg", Args.Length: 2 })
            return Functions.ObjectOfPairs(BindCall(
                term with { Text = "array_agg", Args = [Term.Call("row", term.At, term.Args)] }, scope));
        if (term.OrderBy.Count > 0 && term.Text is not ("array_agg" or "string_agg") && !OverloadsOf(term).Any(IsFold))
            return AggregateCall.Names.Contains(term.Text) && term.Text != "any_value"
                ? BindCall(term with { OrderBy = [] }, scope)
                : throw SqlException.Unsupported($"ORDER BY in a call of {term.Text}");
        return BindWithSecret(term, scope) ?? BindArgumentsAndCall(term, scope);
    }

    private Expr BindBuiltIn(Term term, Expr[] args, Scope scope)
    {
        args = OperandsOfCall(term.Text, args);
        if (term.Over is not null || AggregateCall.Names.Contains(term.Text)
            || term.Text is AggregateCall.LastingCount or AggregateCall.FirstValues)
            return BindAggregate(term, args, scope);
        if (term.IsDistinct || term.Filter is not null)
            throw new SqlException(SqlState.WrongObjectType, $"{term.Text} is not an aggregate function");
        return BindZoneSetting(term, args) ?? _context.Function?.Invoke(term.Text, args) ?? term.Text switch
        {
            "now" or "current_timestamp" or "transaction_timestamp" or "statement_timestamp" or "clock_timestamp"
                or "localtimestamp" or "localtime" or "current_date" => BindClock(term, args),
            "age" when args is [var time] => BindAge(term, time),
            "proctime" => throw NotInThisQuery(term, "Use now(), or the column _timestamp for each record's time."),
            "mode" or Percentiles.Continuous or Percentiles.Discrete => throw new SqlException(
                SqlState.WrongObjectType, $"{term.Text} needs WITHIN GROUP (ORDER BY ...)"),
            "random" or "setseed" or "gen_random_uuid" =>
                throw NotInThisQuery(term, "A result depends only on the records."),
            "current_setting" when _context.Function is null =>
                throw NotInThisQuery(term, "A view has the same rows for every session. Filter them when you read it."),
            "current_time" => throw SqlException.Unsupported("current_time", hint: "Use localtime or now()."),
            "row_number" or "rank" or "dense_rank" or "lag" or "lead" =>
                throw new SqlException(
                    SqlState.WrongObjectType, $"window function {term.Text} requires an OVER clause"),
            "grouping" when args.Length is > 0 and < 32 =>
                new Expr(ExprKind.Aggregate, SqlType.Integer, term.Text, args) { At = term.At },
            "predict" => BindPredict(term, args),
            _ => BindNavigation(term, args) ?? BindSet(term, args)
                ?? (OverloadsOf(term) is [] ? Functions.ExtensionCall(term.Text, args) : null)
                ?? (_context.HasReleasedFunctions ? null : Functions.Revised(term.Text, args))
                ?? WithVariantOf(args, term.Text, Functions.Call(term.Text, args)),
        };
    }
}
