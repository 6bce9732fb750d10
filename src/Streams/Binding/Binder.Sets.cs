using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Binding;

public sealed partial class Binder
{
    /// <summary>Binds a call that returns rows; null if it is another.</summary>
    private Expr? BindSet(Term call, Expr[] args)
    {
        var name = call.Text;
        if (_context.Function?.Invoke($"setof {name}", args) is { } rows)
        {
            var fields = rows.Type.Element!.Fields;
            return Pending(rows, fields.Count > 1 ? [.. fields.Select(field => field.Name)] : [name]);
        }
        if (FromFunction.ReturnsRecords(name))
        {
            var fields = _context.Resolve(call.Type ?? throw FromFunction.NoColumnDefinitions(call)).Fields
                .Select(field => field with { Type = Resolve(field.Type) }).ToList();
            return Pending(Functions.Records(name, args, fields), [.. fields.Select(field => field.Name)]);
        }
        var populates = FromFunction.ReturnsRecords(name.Replace("_populate_", "_to_", StringComparison.Ordinal));
        if (populates && args is [{ Kind: ExprKind.Literal, Value.IsNull: true, Type.Fields: [_, ..] own }, var json])
            return Pending(Functions.Records(name, [json], own), [.. own.Select(field => field.Name)]);
        if (name == "unnest" && args.Length > 1)
        {
            var arrays = Array.ConvertAll(args, arg => Functions.Set(name, arg));
            return Pending(Functions.Zipped(arrays), [.. args.Select(_ => name)]);
        }
        if (name == FromFunction.SideBySide)
        {
            if (args.Any(arg => arg.Detail is PendingSet and ({ Columns.Count: > 1 } or { Rows: not null })))
                throw SqlException.Unsupported("a function of several columns beside others in ROWS FROM", call.At,
                    "Call each WITH ORDINALITY, and use a FULL JOIN on those numbers.");
            var arrays =
                Array.ConvertAll(args, arg => arg.Kind == ExprKind.Set ? arg.Args[0] : Functions.Call("array", arg));
            var names = args.Zip(call.Args, (arg, term) => (arg.Detail as PendingSet)?.Columns[0] ?? term.Text);
            return Pending(Functions.Zipped(arrays), [.. names]);
        }
        if (!Functions.ReturnsSet(name))
            return null;
        var set = Functions.Set(name, args);
        if (call.Args is [var argument] && (argument.Kind == TermKind.Cast ? argument.Args[0] : argument)
            is { Kind: TermKind.String, Text: var written })
            set = Functions.AsWritten(name, set, written);
        return Pending(set, [.. Functions.SetColumns(name)]);

        Expr Pending(Expr array, string[] columns) =>
            new(ExprKind.Set, array.Type.Element!, name, array) { Detail = new PendingSet(columns), At = call.At };
    }

    /// <summary>A function reads the row on its left. Most joins with it need no state.</summary>
    private Scope? BindFunctionJoin(Scope left, FromJoin join)
    {
        if (join is not { Right: FromFunction function, Using: [], IsNatural: false })
            return null;
        var needsWitness = _approach.Witnessed.Contains(function.Alias ?? function.Call.Text);
        if (join is { Kind: JoinKind.Left, On: { Kind: TermKind.Boolean, Text: "true" } } && !needsWitness)
            return BindFunction(left, function, keepsAll: true);

        // As a side of an ordinary join, it leaves the items before it free to be joined in another order.
        var isIndependent = _context.IsBatch && !HasName(function.Call);
        return join.Kind != JoinKind.Inner || isIndependent ? null
            : BindWhere(Conjuncts(join.On), BindFunction(left, function, keepsAll: false));

        static bool HasName(Term term) => term.Kind is TermKind.Name or TermKind.Star or TermKind.Subquery
            || term.Args.Any(HasName);
    }

    private static FromQuery AsLateralQuery(FromFunction function)
    {
        var all = new SelectItem(new Term(TermKind.Star, "", function.At), null);
        return new FromQuery(new SelectQuery(function.At, [all], function), IsLateral: true)
        {
            Alias = function.Alias ?? function.Call.Text,
        };
    }

    /// <param name="keepsAll">Whether a left row for which the function has no rows gets NULLs.</param>
    private Scope BindFunction(Scope left, FromFunction function, bool keepsAll)
    {
        var name = function.Call.Text;
        if (function.Call.Args.Length > 2 && OverloadsOf(function.Call) is []
            && SqlException.Nearest(name, Parser.WindowFunctions) is not null)
            throw SqlException.Unknown(
                SqlState.UndefinedFunction, "table function", name, Parser.WindowFunctions, function.At);
        var call = BindTerm(function.Call, left).Typed();
        var array = call.Kind == ExprKind.Set ? call.Args[0] : Functions.Call("array", call);
        Clauses.RequireScalarOrSubquery(array, "a function in FROM");
        if (call.Detail is PendingSet { Rows: { } rows } && !function.HasOrdinality)
            return JoinRowsOf(call, rows, left, function, keepsAll);
        var input = Compute(left.Node, [array]);
        input.AddSubqueriesAndModels();
        var hasHiddenNumbers = _keepsOrder && call.Kind == ExprKind.Set && !function.HasOrdinality;
        var isNumbered = function.HasOrdinality || hasHiddenNumbers;
        array = isNumbered ? Functions.Numbered(input.Exprs[0]) : input.Exprs[0];
        PlanNode node = new UnnestNode(input.Node, keepsAll ? Functions.OrNullElement(array) : array);
        var element = node.Reference(node.Columns.Count - 1);
        var row = isNumbered ? Functions.FieldOf(element, 0) : element;
        var table = function.Alias ?? function.Call.Text;
        var names = row.Type is { IsRow: true, Fields.Count: > 1 } ? [.. row.Type.Fields.Select(field => field.Name)]
            : (call.Detail as PendingSet)?.Columns ?? [function.Call.Text];
        List<Item> items = names is [var only] ? [new Item(only == function.Call.Text ? table : only, row)]
            : [.. names.Select((name, i) => new Item(name, Functions.FieldOf(row, i)))];
        if (function.HasOrdinality)
            items.Add(new Item("ordinality", Functions.FieldOf(element, 1)));
        if (function.ColumnAliases.Count > items.Count)
            throw new SqlException(SqlState.SyntaxError, "there are more names than columns", function.At);
        var columns = items.Select((item, i) => new ScopeColumn(
            table, function.ColumnAliases.ElementAtOrDefault(i)?.Text ?? item.Name, item.Expr.Type)).ToList();
        if (hasHiddenNumbers)
        {
            items.Add(new Item("", Functions.FieldOf(element, 1)));
            columns.Add(ScopeColumn.Unnamed(table, SqlType.BigInt));
        }
        SortKey[] order = isNumbered ? [Ascending(Expr.Column(items.Count - 1, SqlType.BigInt, "ordinality"))] : [];

        // The alias also stands for the value of a function whose one column has a name of its own.
        if (names is [var own] && own != function.Call.Text && columns[0].Name != table)
        {
            items.Add(items[0]);
            columns.Add(columns[0] with { Name = table, IsHidden = true });
        }
        if (items is not [{ Expr.Kind: ExprKind.Column }] || input.Node != left.Node)
            node = _rewriter.Project(node, [.. left.Node.References(), .. items.Select(item => item.Expr)]);
        return new Scope(node, [.. left.Columns, .. columns.Select(column => column with { IsOptional = keepsAll })])
        {
            OrderBy = LateralOrder(left, order),
        };
    }
}
