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
        WithoutNot(condition) is { Kind: TermKind.Subquery, Text: not "scalar" };

    /// <summary>
    /// Returns the query of IN or EXISTS if it only filters its FROM clause, so that its conditions can be the join's.
    /// </summary>
    private static SelectQuery? PlainSelectOf(Term subquery)
    {
        if (subquery.Query is not SelectQuery { From: not null, With: [], GroupBy: [], Having: null } select)
            return null;
        var keepsAllRows = select is { Limit: null, Offset: null, DistinctOn: [] };
        return keepsAllRows && select.Items.All(item => IsPlain(item.Term)) ? select : null;

        bool IsPlain(Term item) => item.Kind switch
        {
            TermKind.Call => false,
            TermKind.Star => subquery.Text == "exists",
            _ => item.Args.All(arg => arg.Kind == TermKind.Name),
        };
    }

    /// <summary>Filters by a WHERE clause, in which IN and EXISTS with a subquery become semi and anti joins.</summary>
    private Scope BindWhere(IEnumerable<Term> terms, Scope scope)
    {
        var conditions = terms.Where(term => !IsSemiJoin(term)).Select(term => Located(term.At,
            () => BindTerm(term, scope).Expect(SqlType.Boolean, "argument of WHERE"))).ToList();
        conditions.ForEach(condition => Clauses.Forbid(condition, "WHERE", ExprKind.Aggregate, ExprKind.Window));
        var computation = Compute(scope.Node, conditions);
        computation.AddSubqueriesAndModels();
        var node = _rewriter.FirstColumns(_rewriter.Filter(computation.Node, computation.Exprs), scope.Columns.Count);
        foreach (var term in terms.Where(IsSemiJoin))
            node = Nested(term.At, () => BindSemiJoin(term, scope with { Node = node }));
        return scope with { Node = node };
    }

    private PlanNode BindSemiJoin(Term condition, Scope outer)
    {
        _wantsTime = true;
        var term = WithoutNot(condition);
        var isNegated = !ReferenceEquals(term, condition);
        var select = PlainSelectOf(term);
        var terms = Conjuncts(select?.Where).ToList();
        _outer.Add(outer);
        var inner = select is null ? Scope.Of(BindQuery(term.Query!))
            : BindWhere(terms.FindAll(IsSemiJoin), BindFrom(select.From!));
        _outer.RemoveAt(_outer.Count - 1);
        var both =
            outer with { Columns = [.. outer.Columns.Select(it => it with { IsOuter = true }), .. inner.Columns] };
        var conditions = terms.Where(part => !IsSemiJoin(part))
            .Select(part => BindCondition(part, both, "a subquery's WHERE")).ToList();
        var values = select?.Items.Where(item => item.Term.Kind != TermKind.Star)
                .Select(item => BindScalar(item.Term, both, "a subquery")).ToList()
            ?? [.. inner.Node.References().Select(it => it.Shift(outer.Columns.Count))];
        if (term.Text == "in")
        {
            var equal = values.Count == 1 ? Functions.Call("=", BindScalar(term.Args[0], outer, "IN"), values[0])
                : throw new SqlException(SqlState.SyntaxError, "subquery must return only one column");

            // NOT IN is not true if a comparison is NULL, so such a row counts as a match.
            conditions.Add(isNegated ? Functions.Call("not", Functions.Call("is false", equal)) : equal);
        }
        return _rewriter.Join(isNegated ? JoinKind.Anti : JoinKind.Semi, outer.Node, inner.Node, conditions);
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
            ? new Expr(ExprKind.Subquery, node.Columns[0].Type, "subquery")
            {
                Detail = new PendingSubquery(node),
                At = term.At,
            }
            : throw SqlException.Unsupported(
                "a scalar subquery that can return several rows", hint: "Use an aggregate, or add LIMIT 1.");
    }
}
