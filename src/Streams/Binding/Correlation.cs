using Millrace.Streams.Expressions;
using Millrace.Streams.Values;

namespace Millrace.Streams.Binding;

/// <summary>Collects the values that a subquery reads from the queries around it.</summary>
/// <param name="outer">The row around the subquery.</param>
/// <param name="parent">That of the query around it, if that is a subquery too.</param>
internal sealed class Correlation(Scope outer, Correlation? parent)
{
    private readonly List<Expr> _arguments = [];

    /// <summary>The values, as expressions of the query around the subquery.</summary>
    public IReadOnlyList<Expr> Arguments => _arguments;

    /// <summary>Whether a value that is found is refused, since it would not reach the subquery.</summary>
    public bool IsBarrier { get; init; }

    public Expr? Find(string? table, string name, Position at) =>
        Find(table, scope => scope.Find(table, name, at), at);

    /// <summary>Looks for a value in each row around the subquery, up to the first that has the table.</summary>
    public Expr? Find(string? table, Func<Scope, Expr?> find, Position at)
    {
        var isOwnTable = table is not null && outer.HasTable(table);
        if ((find(outer) ?? (isOwnTable ? null : parent?.Find(table, find, at))) is not { } value)
            return null;
        return !IsBarrier ? Pass(value) : throw SqlException.Unsupported(
            "a reference to the outer query in a constant, or in a WITH query that another subquery reads,", at);
    }

    /// <summary>Returns the expression by which the subquery reads a value.</summary>
    public Expr Pass(Expr value)
    {
        if (!_arguments.Exists(value.IsSame))
            _arguments.Add(value);
        var index = _arguments.FindIndex(value.IsSame);
        return new Expr(ExprKind.Outer, value.Type, value.Name) { Index = index };
    }
}
