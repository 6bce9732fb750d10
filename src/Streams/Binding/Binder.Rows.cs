using Millrace.Streams.Expressions;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Binding;

// Whole rows as values.
public sealed partial class Binder
{
    /// <summary>Returns null if neither this query nor one around it has such a table.</summary>
    private Expr? BindWholeRow(string table, Scope scope, Position at) => scope.HasTable(table)
        ? WholeRowOf(table, scope, at)
        : _correlation?.Find(table, outer => outer.HasTable(table) ? WholeRowOf(table, outer, at) : null, at);

    /// <summary>A row that an outer join has not found is NULL, unlike one whose columns are all NULL.</summary>
    private Expr WholeRowOf(string table, Scope scope, Position at)
    {
        var columns = scope.Columns.Index().Where(it => it.Item.Table == table).ToList();
        if (columns.Exists(it => !it.Item.IsOuter))
            columns.RemoveAll(it => it.Item.IsOuter);
        // Unlike *, a whole row has the columns that its table has now.
        var fields = Where(column => !column.IsHidden || column.PresentName is not null);
        var row = Functions.WholeRow(fields.Select(it => scope.Columns[it.Index].PresentName ?? it.Name), fields);
        if (!columns[0].Item.IsOptional)
            return row;
        if (Where(column => column.IsWitness) is [var witness, ..])
            return Functions.Call("case", Functions.Call("is null", witness), Null, row);
        _needed = _needed with { Witnessed = _needed.Witnessed.Add(table) };
        return row;

        Expr[] Where(Func<ScopeColumn, bool> isWanted) => [.. columns.Where(it => isWanted(it.Item))
            .Select(it => Expr.Column(it.Index, it.Item.Type, it.Item.Name, at))];
    }

    /// <summary>Prepares the side of an outer join that can be missing.</summary>
    private Scope AsOptional(Scope side)
    {
        var lacking = side.Columns.Select(column => column.Table).OfType<string>().Distinct()
            .Where(_approach.Witnessed.Contains)
            .Where(table => !side.Columns.Any(column => column.Table == table && column.IsWitness)).ToList();
        var witnesses = lacking.Select(table => ScopeColumn.Unnamed(table, SqlType.Boolean) with { IsWitness = true });
        var node = lacking.Count == 0 ? side.Node
            : _rewriter.Project(side.Node, [.. side.Node.References(), .. lacking.Select(_ => Expr.True)]);
        var columns = side.Columns.Concat(witnesses).Select(column => column with { IsOptional = true });
        return side with { Node = node, Columns = [.. columns] };
    }

    /// <summary>Binds IS NULL or IS NOT NULL; null for any other call.</summary>
    private Expr? BindNullTest(Term call, Scope scope)
    {
        if ((call.IsNotNullTest ? call.Args[0] : call) is not { Text: "is null", Args: [var operand] })
            return null;
        var value = BindTerm(operand, scope);
        if (value.Type.IsRow)
            return Functions.RowIsNull(value, call.IsNotNullTest);
        var test = Functions.Call("is null", value);
        return call.IsNotNullTest ? Functions.Call("not", test) : test;
    }

    /// <summary>The columns of t.*, or the fields of (value).*.</summary>
    private List<Item> BindFields(Term star, Scope scope)
    {
        var row = BindTerm(star, scope);
        return row.Type.Kind == TypeKind.Struct
            ? [.. row.Type.Fields.Select((field, i) => new Item(field.Name, Functions.FieldOf(row, i)))]
            : throw new SqlException(SqlState.WrongObjectType, $"type {row.Type} has no fields", star.At);
    }

    /// <summary>In ROW(...), t.* stands for the columns one by one.</summary>
    private Expr BindRowOfRows(Term call, Scope scope)
    {
        var items = call.Args.SelectMany(arg => BindItem(new SelectItem(arg, null), scope)).ToList();
        return Functions.WholeRow(items.Select((_, i) => $"f{i + 1}"), [.. items.Select(item => item.Expr)]);
    }

    private Expr BindStar(Term star, Scope scope) => star.Args is [var value] ? BindTerm(value, scope)
        : BindWholeRow(star.Text, scope, star.At) ?? BindName(null, star.Text, star.At, scope);

    /// <summary>Looks up the names in a type. That of a relation stands for the type of its rows.</summary>
    private SqlType Resolve(SqlType type)
    {
        if (type.Element is { } element)
            return type with { Element = Resolve(element) };
        try
        {
            return Meaning.Current.Declared(_context.Resolve(type));
        }
        catch (SqlException) when (type.Relation is not null)
        {
            if (LookUp(new Name(type.Relation, type.At)) is not { Columns.Count: > 0 } relation)
                throw;
            _uses.Add(relation.Name);
            return SqlType.RowOf(relation.Columns.Select(column => new SqlField(column.Name, column.Type)));
        }
    }
}
