using Millrace.Streams.Expressions;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Binding;

/// <summary>Subqueries that are repeated, that are compared with a row, or that have an outer aggregate.</summary>
public sealed partial class Binder
{
    private readonly Dictionary<(Scope Scope, string Spelling), Expr> _subqueries = [];

    /// <summary>A subquery in GROUP BY is written again in the select list, and must be the same expression.</summary>
    private Expr BindRepeatableSubquery(Term term, Scope scope)
    {
        if (term.Spelling is not { } spelling)
            return BindSubquery(term, scope);
        if (_subqueries.TryGetValue((scope, spelling), out var known))
        {
            _repeatsSubquery = true;
            if (_approach.MergesSubqueries)
                return known;
        }
        return _subqueries[(scope, spelling)] = BindSubquery(term, scope);
    }

    /// <summary>The comparison of IN's operand with one row of its subquery.</summary>
    private static Expr Compared(Term subquery, List<Expr> columns, Func<Term, Expr> bind) => subquery switch
    {
        { Args: [var value] } when columns is [var only] => Functions.Call(subquery.Comparison, bind(value), only),
        { Comparison: "=", Args: [{ Kind: TermKind.Call, Text: "row" } row] } when row.Args.Length == columns.Count =>
            Functions.And(row.Args.Zip(columns, (value, column) => Functions.Call("=", bind(value), column))),
        _ => throw new SqlException(SqlState.SyntaxError, "subquery must return only one column"),
    };

    /// <summary>As in PostgreSQL, an aggregate that reads only the outer query belongs to that query.</summary>
    private Expr BindArgumentsAndCall(Term call, Scope scope)
    {
        var passed = _correlation?.Arguments.Count ?? 0;
        var args = Array.ConvertAll(call.Args, arg => BindTerm(arg, scope));
        var clauses = call.OrderBy.Select(key => key.Term).Append(call.Filter).OfType<Term>();

        // A function's parameters are outer values too, but there is no query around its body.
        var isOuter = _calling.Count == 0 && call.Over is null && AggregateCall.Names.Contains(call.Text)
            && Array.Exists(args, arg => arg.Has(ExprKind.Outer))
            && !args.Concat(clauses.Select(it => BindTerm(it, scope))).Any(it => it.Columns.Any());
        return isOuter && _correlation is { } correlation
            ? correlation.PassInstead(passed, (outer, around) => Within(around, () => BindCall(call, outer)))
            : BindAnyFunction(call, args, scope);
    }
}
