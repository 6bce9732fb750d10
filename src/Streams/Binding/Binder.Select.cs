using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Binding;

public sealed partial class Binder
{
    private IReadOnlyList<WindowSpec> _windows = [];

    /// <summary>
    /// Binds every expression over the FROM clause first. Then grouping, HAVING, window functions and subqueries each
    /// add a node, and replace their parts of the expressions by its columns.
    /// </summary>
    private QueryPlan BindSelect(SelectQuery select, bool keepsOrder, Scope? from = null)
    {
        var seesOrder = select.Items.Any(item => SeesInputOrder(item.Term)) && CanKeepOrder();
        from ??= BindInput(select.From, seesOrder || (keepsOrder && KeepsOrderOfInput(select, [])));
        var scope = BindWhere(Conjuncts(select.Where), from);
        var groupBy = select.GroupBy.ToList();
        scope = BindGroupWindow(groupBy, scope);
        var outerWindows = _windows;
        _windows = select.Windows;
        var items = Clauses.Limited(select.Items.SelectMany(item => BindItem(item, scope)), "columns");
        Clauses.Limited([.. groupBy, .. select.DistinctOn, .. select.OrderBy.Select(key => key.Term)], "keys");
        var exprs = items.ConvertAll(item => item.Expr);
        var order = select.OrderBy.Select(key => (key, Index: Target(key.Term, items, exprs, scope))).ToList();
        var distinctOn = select.DistinctOn.Select(term => Target(term, items, exprs, scope)).ToList();
        if (select.IsDistinct && exprs.Count > items.Count)
            throw new SqlException(
                SqlState.SyntaxError, "for SELECT DISTINCT, ORDER BY expressions must appear in select list");
        var numbersSets = keepsOrder && select is { IsDistinct: false, DistinctOn: [] }
            && exprs.Exists(expr => expr.Has(ExprKind.Set));
        var inherited = !KeepsOrderOfInput(select, exprs) ? [] : numbersSets ? OrderOfRows(scope) : scope.OrderBy;
        exprs.AddRange(inherited.Select(key => key.Expr));
        var sets = groupBy.Exists(GroupingSets.IsSpecial) ? GroupingSets.Of(groupBy) : [[.. groupBy]];
        var keysOfSets = BindGroupKeys(sets, items, scope);
        var byClock = BindClockConditions(Conjuncts(select.Having), scope);
        exprs.AddRange([.. byClock.Select(comparison => comparison.Args[0]), BindHaving(select.Having, scope)]);
        _windows = outerWindows;

        var computation = Compute(scope.Node, exprs);
        keysOfSets = computation.AddSetsOfKeys(keysOfSets);
        if (keysOfSets is not [var groups])
            computation.GroupBySets(keysOfSets);
        else if (groupBy.Count > 0 || select.Having is not null || exprs.Exists(expr => expr.Has(ExprKind.Aggregate)))
            computation.Group(groups, scope.IsDetermined);
        else if (seesOrder)
            computation.NumberRowsBy(scope.OrderBy);
        foreach (var condition in computation.Exprs.TakeLast(byClock.Count + 1))
            Clauses.Forbid(condition, "HAVING", ExprKind.Window, ExprKind.Set);
        computation.AddSubqueriesAndModels();
        computation.FilterByLast();
        computation.FilterByClock(byClock);
        computation.AddWindowFunctions(ordersTies: !_context.HasReleasedFunctions);
        var width = computation.Exprs.Count;
        computation.AddSets(numbersSets);
        var names = computation.Exprs.Select((expr, i) => i < items.Count ? items[i].Name : $"{expr}");
        var node = _rewriter.Project(computation.Node, computation.Exprs, names);
        node = select.IsDistinct ? Distinct(node) : node;
        var keys = order.ConvertAll(it => SortKeyOf(node.Reference(it.Index), it.key));
        keys.AddRange(inherited.Select((key, i) => key with { Expr = node.Reference(items.Count + i) }));
        keys.AddRange(node.References().Take(computation.Exprs.Count).Skip(width).Select(Ascending));
        if (distinctOn.Count > 0)
            node = new TopNode(node, [.. distinctOn.Select(i => node.Reference(i).AsKey())], keys, 1, _emit.OnClose);
        var columns = node.Columns.Zip(items, (column, item) => column with { Origin = scope.OriginOf(item.Expr) });
        return new QueryPlan(node, [.. columns]) { OrderBy = keys };
    }

    /// <summary>As in PostgreSQL, a query that only filters and computes its rows keeps their order.</summary>
    private static bool KeepsOrderOfInput(SelectQuery select, List<Expr> items) =>
        select is { OrderBy: [], IsDistinct: false, DistinctOn: [], GroupBy: [], Having: null }
        && !items.Exists(item => item.Has(ExprKind.Aggregate));

    /// <summary>Binds HAVING without its conditions on the clock.</summary>
    private Expr BindHaving(Term? having, Scope scope)
    {
        return having is null ? Expr.True
            : Functions.And((FollowsClock(having) ? Conjuncts(having) : [having]).Where(it => !IsClockFilter(it))
                .Select(Bind));

        Expr Bind(Term term) =>
            Located(term.At, () => BindTerm(term, scope).Expect(SqlType.Boolean, "argument of HAVING"));
    }

    private static SortKey SortKeyOf(Expr expr, OrderTerm term) =>
        new(expr.AsKey().AsOrdered(), term.IsDescending, term.NullsFirst);

    private static string NameOf(Term term) => term.Kind switch
    {
        TermKind.Name or TermKind.Member => term.Text,
        TermKind.Call when char.IsLetter(term.Text[0]) && !term.Text.Contains(' ')
            && term.Text is not ("and" or "or" or "not" or "in" or "like" or "ilike" or "any") => term.Text,
        TermKind.Call when term.Text == "position in" => "strpos", // Stored views have columns of that name.
        TermKind.Call when term.Text is "[]" or "[:]" => NameOf(term.Args[0]),
        TermKind.Cast => NameOf(term.Args[0]) is not "?column?" and var name ? name
            : NameOf(term.Type!),
        TermKind.Subquery when term.Text != "scalar" => term.Text == "in" ? "?column?" : term.Text,
        TermKind.Subquery when term.Query is SelectQuery { Items: [var only] } => only.Alias ?? NameOf(only.Term),
        _ => "?column?",
    };

    /// <summary>Stored views have columns that are named after the types which oid and name stand for there.</summary>
    private static string NameOf(SqlType type) => type.Name switch
    {
        null => type.Kind.ToString().ToLowerInvariant(),
        "oid" => "bigint",
        "name" => "text",
        var name => name,
    };

    private List<Item> BindItem(SelectItem item, Scope scope)
    {
        var (term, alias) = item;
        if (term.Kind != TermKind.Star)
        {
            var expr = BindTerm(term, scope).Typed();
            var isColumn = term.Kind != TermKind.Cast && expr.Kind == ExprKind.Column && OverloadsOf(term) is [];
            return [new Item(alias ?? (isColumn ? expr.Name : NameOf(term)), expr)];
        }
        if (term.Args.Length > 0 || (term.Text != "" && !scope.HasTable(term.Text) && _correlation is not null))
            return BindFields(term, scope);
        var columns = scope.Star(term.Text, term.At).Select(column => new Item(column.Name, column)).ToList();
        if (columns.Count > 0)
            return columns;
        throw term.Text == "" ? new SqlException(SqlState.SyntaxError, "SELECT * needs a table", term.At)
            : UnknownTable(term.Text, scope, term.At);
    }

    /// <summary>Returns the index of an ORDER BY expression, which is added if the select list lacks it.</summary>
    private int Target(Term term, List<Item> items, List<Expr> exprs, Scope scope)
    {
        var item = ItemOf(term, items);
        var expr = item is null ? BindTerm(term, scope).Typed() : Collated(items[item.Value].Expr, term);
        if (item is { } index && expr == items[index].Expr)
            return index;
        if (!exprs.Exists(expr.IsSame))
            exprs.Add(expr);
        return exprs.FindIndex(expr.IsSame);
    }

    /// <summary>The item of the select list that a term names by its position or by its name.</summary>
    private static int? ItemOf(Term term, List<Item> items)
    {
        if (term.Kind == TermKind.Number)
            return int.TryParse(term.Text, out var position) && position >= 1 && position <= items.Count ? position - 1
                : throw new SqlException(SqlState.UndefinedColumn, $"position {term.Text} is not in select list",
                    term.At);
        var first = items.FindIndex(item => term.Kind == TermKind.Name && item.Name == term.Text);
        if (first < 0)
            return null;
        return items.TrueForAll(item => item.Name != term.Text || item.Expr.IsSame(items[first].Expr)) ? first
            : throw new SqlException(SqlState.AmbiguousColumn, $"\"{term.Text}\" is ambiguous", term.At);
    }

    /// <summary>Binds each term once, however many sets have it.</summary>
    private List<List<Expr>> BindGroupKeys(List<Term[]> sets, List<Item> items, Scope scope)
    {
        var terms = Clauses.Limited(sets.SelectMany(set => set).Distinct(), "keys");
        var keys = terms.ToDictionary(term => term, term => BindGroupKey(term, items, scope));
        return sets.ConvertAll(set => set.Select(term => keys[term]).ToList());
    }

    private Expr BindGroupKey(Term term, List<Item> items, Scope scope)
    {
        var key = (term.Kind == TermKind.Name ? scope.Find(null, term.Text, term.At) : null)
            ?? (ItemOf(term, items) is { } index ? items[index].Expr : BindTerm(term, scope).Typed());
        Clauses.Forbid(key, "GROUP BY", ExprKind.Aggregate, ExprKind.Window, ExprKind.Prediction);
        return Collated(key, term);
    }

    /// <summary>Turns Flink's older form, GROUP BY SESSION(time, gap), into a window and its two columns.</summary>
    private Scope BindGroupWindow(List<Term> groupBy, Scope scope)
    {
        if (groupBy.Find(term => term is { Kind: TermKind.Call, Text: "tumble" or "hop" or "session", Args: [_, ..] })
            is not { } call)
            return scope;
        groupBy.Remove(call);
        var name = new Name(call.Text, call.At);
        scope = BindWindow(new FromWindow(
            name, new FromRelation(name), call.Text == "session" ? [.. groupBy] : [], call.Args[0], call.Args[1..]),
                scope);
        groupBy.AddRange(
            new Term(TermKind.Name, "window_start", call.At), new Term(TermKind.Name, "window_end", call.At));
        return scope;
    }

    /// <summary>A bound item of the select list.</summary>
    private sealed record Item(string Name, Expr Expr);
}
