using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Binding;

public sealed partial class Binder
{
    /// <param name="into">The columns of an INSERT; null to find each column's common type.</param>
    private Scope BindValues(ValuesQuery values, IReadOnlyList<Column>? into, bool keepsOrder = false)
    {
        var scope = NoTable();
        var width = into?.Count ?? values.Rows[0].Count;
        var rows = values.Rows.Select(row =>
        {
            CheckWidth(row.Count, width, row[0].At);
            return row.Select(term => BindOperand(term, scope, "VALUES")).ToArray();
        }).ToList();
        var columns = into ?? [.. Enumerable.Range(0, width).Select(
            i => new Column($"column{i + 1}", Coercions.CommonType(rows.Select(row => row[i].Type), "VALUES")))];
        rows = [.. rows.Zip(values.Rows, (row, terms) => row.Select(
            (value, i) => Located(terms[i].At, () => value.Assign(columns[i].Type, columns[i].Name))).ToArray())];
        return keepsOrder || rows.Exists(HasSubquery) ? UnionOfRows(columns, rows)
            : Scope.Of(new ValuesNode(columns, rows));
    }

    private static bool HasSubquery(Expr[] row) => Array.Exists(row, value => value.Has(ExprKind.Subquery));

    /// <summary>
    /// Each row with a subquery is a query of its own. A hidden column keeps the order, which decides the last value
    /// of a key in an INSERT.
    /// </summary>
    private Scope UnionOfRows(IReadOnlyList<Column> columns, List<Expr[]> rows)
    {
        List<Column> all = [.. columns, new Column("", SqlType.Integer)];
        var numbered = rows.Select((row, i) => row.Append(Functions.Integer(i)).ToArray()).ToLookup(HasSubquery);
        var parts = numbered[true].Select(Computed).ToList();
        if (numbered.Contains(false))
            parts.Add(new ValuesNode(all, [.. numbered[false]]));
        var node = parts.Aggregate((union, part) => new UnionNode(union, part));
        return new Scope(node, [.. Scope.Of(node).Columns.Select((it, i) => it with { IsHidden = i == columns.Count })])
        {
            OrderBy = [Ascending(node.Reference(columns.Count))],
        };

        PlanNode Computed(Expr[] row)
        {
            var computation = Compute(NoTable().Node, row);
            computation.AddSubqueriesAndModels();
            return _rewriter.Project(computation.Node, computation.Exprs, all.Select(column => column.Name));
        }
    }
}
