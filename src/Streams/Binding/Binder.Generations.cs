using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;

namespace Millrace.Streams.Binding;

public sealed partial class Binder
{
    /// <summary>
    /// Gives a relation's columns the names and the order that they had when the view that reads it was created, and
    /// hides those that came later.
    /// </summary>
    private Scope AsSeenIn(int generation, Relation relation, Scope scope)
    {
        if (relation.ColumnsIn?.Invoke(generation) is not { } seen)
            return scope;
        var names = seen.Columns.ToDictionary(it => it.Index, it => it.Name);
        var columns = scope.Columns.Select((column, i) => column.IsHidden ? column
            : column with
            {
                Name = names.GetValueOrDefault(i, ""),
                IsHidden = !names.ContainsKey(i),
                PresentName = column.Name,
            }).ToList();
        columns[0] = columns[0] with { LostNames = seen.Lost };
        var order = seen.Columns.Select(it => it.Index).Union(Enumerable.Range(0, columns.Count)).ToList();
        if (order.SequenceEqual(order.Order()))
            return scope with { Columns = columns };

        var node = _rewriter.Project(scope.Node, [.. order.Select(scope.Node.Reference)]);
        return new Scope(node, [.. order.Select(Moved)])
        {
            OrderBy = [.. scope.OrderBy.Select(key => key with { Expr = key.Expr.Rewrite(MovedReference) })],
        };

        ScopeColumn Moved(int from, int to) => columns[from] with
        {
            KeyOffsets = columns[from].KeyOffsets?.Select(offset => order.IndexOf(from + offset) - to).ToArray(),
        };

        Expr? MovedReference(Expr it) => it.Kind == ExprKind.Column ? node.Reference(order.IndexOf(it.Index)) : null;
    }
}
