using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Binding;

public sealed partial class Binder
{
    private static IEnumerable<Term> Conjuncts(Term? term) => term switch
    {
        null => [],
        { Kind: TermKind.Call, Text: "and" } => term.Args.SelectMany(Conjuncts),
        _ => [term],
    };

    private static Term WithoutNot(Term term) =>
        term is { Kind: TermKind.Call, Text: "not", Args: [var inner] } ? inner : term;

    /// <summary>Whether a condition is [NOT] IN or [NOT] EXISTS with a subquery.</summary>
    private static bool IsSemiJoin(Term condition) =>
        WithoutNot(condition) is { Kind: TermKind.Subquery, Text: "in" or "exists" } subquery
        && !subquery.Args.Any(arg => arg.HasSubquery);

    /// <summary>
    /// Returns the query of IN or EXISTS if it only filters its FROM clause, so that its conditions can be the join's.
    /// </summary>
    private SelectQuery? PlainSelectOf(Term subquery)
    {
        if (subquery.Query is not SelectQuery { From: not null, With: [], GroupBy: [], Having: null } select)
            return null;
        var keepsAllRows = select is { Limit: null, Offset: null, DistinctOn: [] };
        var hasPlainWhere = Conjuncts(select.Where).All(term => IsSemiJoin(term) || !term.HasSubquery)
            && !FollowsClock(select.Where);
        return keepsAllRows && hasPlainWhere && select.Items.All(item => IsPlain(item.Term)) ? select : null;

        bool IsPlain(Term item) => item.Kind switch
        {
            TermKind.Call or TermKind.Subquery => false,
            TermKind.Star => subquery.Text == "exists",
            _ => item.Args.All(arg => arg.Kind == TermKind.Name),
        };
    }

    /// <summary>Filters by a WHERE clause, in which IN and EXISTS with a subquery become semi and anti joins.</summary>
    private Scope BindWhere(IEnumerable<Term> terms, Scope scope)
    {
        var conditions = terms.Where(term => !IsSemiJoin(term) && !IsClockFilter(term)).Select(term => Located(term.At,
            () => BindTerm(term, scope).Expect(SqlType.Boolean, "argument of WHERE"))).ToList();
        var byClock = BindClockConditions(terms, scope);
        foreach (var condition in conditions.Concat(byClock))
            Clauses.Forbid(condition, "WHERE", ExprKind.Aggregate, ExprKind.Window, ExprKind.Set);
        var node = Filtered(scope, conditions);
        foreach (var term in terms.Where(IsSemiJoin))
            node = Nested(term.At, () => BindSemiJoin(term, scope with { Node = node }));
        var computation = Compute(node, byClock.Select(comparison => comparison.Args[0]));
        computation.AddSubqueriesAndModels();
        computation.FilterByClock(byClock);
        return scope with { Node = _rewriter.FirstColumns(computation.Node, scope.Columns.Count) };
    }

    /// <summary>A correlated subquery is computed only for the rows that the plain conditions admit.</summary>
    private PlanNode Filtered(Scope scope, List<Expr> conditions)
    {
        var isCorrelated = conditions.SelectMany(condition => condition.Descendants)
            .Any(part => part is { Kind: ExprKind.Subquery, Args.Length: > 0 });
        var isEarly = conditions.ToLookup(
            it => isCorrelated && !it.Has(ExprKind.Subquery) && !it.Has(ExprKind.Prediction));
        var input = isCorrelated ? _rewriter.Filter(scope.Node, isEarly[true]) : scope.Node;
        var computation = Compute(input, isEarly[false]);
        computation.AddSubqueriesAndModels();
        return _rewriter.FirstColumns(_rewriter.Filter(computation.Node, computation.Exprs), scope.Columns.Count);
    }

    private PlanNode BindSemiJoin(Term condition, Scope outer)
    {
        _wantsTime = true;
        var term = WithoutNot(condition);
        var isNegated = !ReferenceEquals(term, condition);
        var select = PlainSelectOf(term);
        var terms = Conjuncts(select?.Where).ToList();
        var correlation = new Correlation(outer, _correlation);
        var inner = Within(correlation, () => select is null ? Scope.Of(BindQuery(term.Query!))
            : BindWhere(terms.FindAll(IsSemiJoin), BindFrom(select.From!)));
        var both =
            outer with { Columns = [.. outer.Columns.Select(it => it with { IsOuter = true }), .. inner.Columns] };
        var conditions = terms.Where(part => !IsSemiJoin(part))
            .Select(part => BindCondition(part, both, "a subquery's WHERE")).ToList();
        var values = select?.Items.Where(item => item.Term.Kind != TermKind.Star)
                .Select(item => BindOperand(item.Term, both, "a subquery")).ToList()
            ?? [.. inner.Node.References().Select(it => it.Shift(outer.Columns.Count))];
        if (term.Text == "in")
        {
            var equal = Compared(term, values, it => BindOperand(it, outer, "IN"));

            // NOT IN is not true if a comparison is NULL, so such a row counts as a match.
            conditions.Add(isNegated ? Functions.Call("not", Functions.Call("is false", equal)) : equal);
        }
        var kind = isNegated ? JoinKind.Anti : JoinKind.Semi;
        return conditions.Exists(it => it.Has(ExprKind.Subquery))
            ? JoinOnSubqueries(kind, outer.Node, inner.Node, correlation, Functions.And(conditions))
            : Join(kind, outer.Node, inner.Node, correlation, conditions);
    }

    /// <summary>Joins a node that may read the left row.</summary>
    private PlanNode Join(
        JoinKind kind, PlanNode left, PlanNode right, Correlation? correlation, IEnumerable<Expr> conditions)
    {
        if (correlation is not { Arguments: [_, ..] arguments })
            return _rewriter.Join(kind, left, right, conditions);
        foreach (var argument in arguments)
            Clauses.Forbid(argument, "FROM or WHERE", ExprKind.Aggregate);
        if (kind is JoinKind.Right or JoinKind.Full)
            throw new SqlException(
                SqlState.SyntaxError, "the combining JOIN type must be INNER or LEFT for a LATERAL reference");
        return _rewriter.Rewrite(new ApplyNode(kind, left, right, arguments, Functions.And(conditions)));
    }

    private static Correlation? Barrier(Correlation? correlation) =>
        correlation is null ? null : new Correlation(NoTable(), correlation) { IsBarrier = true };

    private T Within<T>(Correlation? correlation, Func<T> bind)
    {
        var before = _correlation;
        _correlation = correlation;
        var result = bind();
        _correlation = before;
        return result;
    }

    private PlanNode Total(PlanNode input, AggregateCall call)
    {
        var aggregate = new AggregateNode(input, [], [call], onClose: false);
        return _rewriter.Project(aggregate, aggregate.References());
    }

    /// <summary>An array of one value from each row of a subquery.</summary>
    private Expr Collected(
        PlanNode rows, Expr value, IReadOnlyList<SortKey> order, Correlation correlation, Position at)
    {
        var pair = Functions.Keyed(value, order);
        var call = new AggregateCall("array_agg", SqlType.ArrayOf(pair.Type), pair, Expr.True, IsDistinct: false);
        var pairs = new PendingSubquery(Total(rows, call)).ToExpr(correlation, at);
        var empty = Expr.Literal(Datum.Of(Array.Empty<Datum>()), SqlType.ArrayOf(value.Type));
        return Functions.Call("coalesce", Functions.Unkeyed(pairs), empty);
    }

    /// <summary>Binds a subquery that is a value. EXISTS and IN become aggregates of its rows.</summary>
    private Expr BindSubquery(Term term, Scope scope)
    {
        var correlation = new Correlation(scope, _correlation);
        if (term.Text == "array")
            return ArrayOf(Within(correlation, () => BindOrdered(term.Query!, isOrderUsed: true)));
        var rows = Within(correlation, () => BindQuery(term.Query!));
        if (term.Text == "exists")
            return HasRows(rows);
        if (rows.Columns.Count != 1)
            return RowIn(Compared(term, [.. rows.References()], it => Passed(BindTerm(it, scope))));
        var column = rows.Reference(0);
        if (term.Text == "in")
            return In(BindTerm(term.Args[0], scope));
        if (rows.Keys.Any(key => key.Length == 0))
            return Pending(rows);
        var counted = new AggregateNode(rows, [], [AggregateCall.Count(Expr.True), AggregateCall.Min(column)], false);
        var pair = Functions.Call("row", [.. counted.References()]);
        return Functions.OnlyRow(Pending(_rewriter.Project(counted, [pair])));

        Expr Pending(PlanNode plan) => new PendingSubquery(plan).ToExpr(correlation, term.At);

        Expr Aggregated(PlanNode input, AggregateCall call) => Pending(Total(input, call));

        Expr ArrayOf(QueryPlan plan) => plan.Columns.Count == 1
            ? Collected(FirstRows(plan), plan.Root.Reference(0), plan.OrderBy, correlation, term.At)
            : throw new SqlException(SqlState.SyntaxError, "subquery must return only one column");

        Expr HasRows(PlanNode input) =>
            Functions.Call(">", Aggregated(input, AggregateCall.Count(Expr.True)), Functions.Integer(0));

        // Without a match, IN is NULL if there are rows and the value or one of them is NULL.
        Expr In(Expr value)
        {
            // The subquery is 0 if a row is NULL, 1 if none is, and NULL if there are no rows.
            var known = Aggregated(rows, AggregateCall.Min(IsNotNull(column).Cast(SqlType.Integer)));
            var hasMatch = HasRows(_rewriter.Filter(rows, [Functions.Call(term.Comparison, Passed(value), column)]));
            var bothKnown = Functions.Call("*", known, IsNotNull(value).Cast(SqlType.Integer));
            var isDecided = Functions.Call("is distinct from", bothKnown, Functions.Integer(0));
            var no = Expr.Literal(Datum.Of(false), SqlType.Boolean);
            return Functions.Call("case", hasMatch, Expr.True, isDecided, no, Null);
        }

        Expr RowIn(Expr equal) => Functions.Call("or", HasRows(_rewriter.Filter(rows, [equal])),
            Functions.Call("and", HasRows(_rewriter.Filter(rows, [Functions.Call("is null", equal)])), Null));

        Expr Passed(Expr value)
        {
            Clauses.Forbid(
                value, "the operand of IN with a subquery", ExprKind.Window, ExprKind.Prediction, ExprKind.Set);
            return value.Kind is ExprKind.Literal or ExprKind.Parameter ? value : correlation.Pass(value);
        }

        static Expr IsNotNull(Expr value) => Functions.Call("not", Functions.Call("is null", value));
    }
}
