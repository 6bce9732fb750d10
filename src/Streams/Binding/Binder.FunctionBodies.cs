using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Binding;

public sealed partial class Binder
{
    /// <param name="parameters">Each is a constant, or the column of its number.</param>
    private Expr BindBody(CreateFunction function, Expr[] parameters) => Located(function.Body.At, () =>
    {
        var names = function.Parameters.SelectMany((parameter, i) => new[] { parameter.Name, $"${i + 1}" }.Select(
            name => new ScopeColumn(function.BareName, name, parameters[i].Type) { Value = parameters[i] }));
        var scope = NoTable() with { Columns = [.. names] };
        var lacksArgument = function.IsStrict && parameters.Length > 0
            ? Functions.Call("or", Array.ConvertAll(parameters, it => Functions.Call("is null", it))) : null;
        if (function.ReturnsSet)
            return BindSetBody(function, scope, lacksArgument);
        var value = BindExpressionBody(function, scope) ?? BindFirstRow(function, scope);
        return lacksArgument is null ? value : Functions.Call("case", lacksArgument, Null, value);
    });

    /// <summary>Returns null if the body is more than expressions, and so needs a subquery.</summary>
    private Expr? BindExpressionBody(CreateFunction function, Scope scope)
    {
        if (function.Body is not SelectQuery { From: null, Where: null, GroupBy: [], Having: null, With: [] } select
            || select is not { Limit: null, Offset: null } || select.Items.Any(it => it.Term.Kind == TermKind.Star))
            return null;
        var values = select.Items.Select(item => BindTerm(item.Term, scope)).ToList();
        var needsQuery = values.SelectMany(value => value.Descendants)
            .Any(part => part.Kind is ExprKind.Aggregate or ExprKind.Window or ExprKind.Set);
        return needsQuery ? null : AsOneValue(ResultsOf(function, values));
    }

    private Expr BindFirstRow(CreateFunction function, Scope scope)
    {
        var correlation = new Correlation(scope, null);
        var plan = Within(correlation, () => BindOrdered(function.Body, isOrderUsed: true));
        var hasOneRow = plan.Root.Keys.Any(key => key.Length == 0);
        var rows = FirstRows(hasOneRow ? plan : plan with { Limit = Math.Min(plan.Limit, 1) });
        var value = AsOneValue(ResultsOf(function, [.. rows.References().Take(plan.Columns.Count)]));
        // The rules for a correlated aggregate look through only one projection.
        rows = rows is ProjectNode project ? _rewriter.Project(project.Input, [project.OverInput(value)])
            : _rewriter.Project(rows, [value]);
        return new PendingSubquery(rows).ToExpr(correlation, default);
    }

    private Expr BindSetBody(CreateFunction function, Scope scope, Expr? lacksArgument)
    {
        var correlation = new Correlation(scope, null);
        var plan = Within(correlation, () => BindOrdered(function.Body, isOrderUsed: true));
        var rows = FirstRows(plan);
        if (lacksArgument is not null)
        {
            var isLacking = lacksArgument.Kind == ExprKind.Literal ? lacksArgument : correlation.Pass(lacksArgument);
            rows = _rewriter.Filter(rows, [Functions.Call("not", isLacking)]);
        }
        var results = ResultsOf(function, [.. rows.References().Take(plan.Columns.Count)]);
        var array = Collected(rows, AsOneValue(results), plan.OrderBy, correlation, default);
        var table =
            _rewriter.Project(rows, [.. results.Select(it => it.Expr), .. plan.OrderBy.Select(key => key.Expr)]);
        var order = plan.OrderBy.Select((key, i) => key with { Expr = table.Reference(results.Count + i) });
        return new Expr(ExprKind.Set, array.Type.Element!, function.BareName, [array, .. correlation.Arguments])
        {
            Detail = new PendingSet([.. results.Select(it => it.Name)])
            {
                Rows = Scope.Of(table) with { OrderBy = [.. order] },
            },
        };
    }

    private static Expr AsOneValue(List<Item> results) => results is [var only] ? only.Expr
        : Functions.WholeRow(results.Select(it => it.Name), [.. results.Select(it => it.Expr)]);

    /// <summary>Gives the columns of a body the names and the types that the function declares.</summary>
    private List<Item> ResultsOf(CreateFunction function, List<Expr> values)
    {
        if (function.Results is [{ Type.Name: "record" or "void" or "trigger" } odd])
            throw SqlException.Unsupported($"RETURNS {odd.Type.Name}", odd.Type.At, "Use RETURNS TABLE (...).");
        IReadOnlyList<SqlField> fields = [.. function.Results.Select(
            it => CreateFunction.IsPolymorphic(it.Type) ? it : it with { Type = Resolve(it.Type) })];
        fields = fields is [{ Type.IsRow: true } row] ? row.Type.Fields : fields;
        if (values is [{ Type.Kind: TypeKind.Struct } whole]
            && fields is not [{ Type.Kind: TypeKind.Struct or TypeKind.Unknown }])
            values = [.. whole.Type.Fields.Select((_, i) => Functions.FieldOf(whole, i))];
        if (values.Count != fields.Count)
            throw new SqlException(SqlState.InvalidFunction,
                $"the function returns {fields.Count} column(s), but its body has {values.Count}");
        return [.. fields.Select((field, i) => new Item(NameOf(field, i), ValueOf(field.Type, values[i])))];

        string NameOf(SqlField field, int index) =>
            field.Name != "" ? field.Name : fields.Count == 1 ? function.BareName : $"column{index + 1}";

        static Expr ValueOf(SqlType type, Expr value) =>
            CreateFunction.IsPolymorphic(type) || value.Type.Plain == type ? value.Typed() : value.Cast(type);
    }

    /// <summary>In FROM, a function's query is joined like a lateral subquery, so its rows need no array.</summary>
    private Scope JoinRowsOf(Expr call, Scope rows, Scope left, FromFunction function, bool keepsAll)
    {
        var input = Compute(left.Node, call.Args[1..]);
        input.AddSubqueriesAndModels();
        var isAlone = input.Node is ValuesNode { Columns: [] } && !rows.Node.IsCorrelated;
        var node = isAlone ? rows.Node : _rewriter.Rewrite(
            new ApplyNode(keepsAll ? JoinKind.Left : JoinKind.Inner, input.Node, rows.Node, input.Exprs, Expr.True));
        if (input.Node != left.Node)
            node = _rewriter.Project(
                node, [.. left.Node.References(), .. node.References().TakeLast(rows.Columns.Count)]);
        var table = function.Alias ?? function.Call.Text;
        var names = ((PendingSet)call.Detail!).Columns;
        var columns = rows.Columns.Select((column, i) => i >= names.Count ? ScopeColumn.Unnamed(table, column.Type)
            : new ScopeColumn(table, names is [var only] && only == call.Name ? table : names[i], column.Type));
        var named = Renamed(rows with { Columns = [.. columns] }, function.ColumnAliases).Columns;
        return new Scope(node, [.. left.Columns, .. named.Select(column => column with { IsOptional = keepsAll })])
        {
            OrderBy = left.Columns.Count == 0 ? rows.OrderBy : LateralOrder(left, rows.OrderBy),
        };
    }
}
