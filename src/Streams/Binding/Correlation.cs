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

    /// <summary>Whether the subquery is bound again for each row, by <see cref="WithValues"/>.</summary>
    public bool IsDeferred { get; init; }

    private Datum[]? Values { get; init; }

    /// <summary>Returns a correlation by which the same subquery reads its arguments as constants.</summary>
    public Correlation WithValues(Datum[] values)
    {
        var given = new Correlation(outer, parent) { Values = values };
        given._arguments.AddRange(_arguments);
        return given;
    }

    public Expr? Find(string? table, string name, Position at)
    {
        var isOwnTable = table is not null && outer.HasTable(table);
        if ((outer.Find(table, name, at) ?? (isOwnTable ? null : parent?.Find(table, name, at))) is not { } value)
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
        return Values is null ? new Expr(ExprKind.Outer, value.Type, value.Name) { Index = index }
            : Expr.Literal(Values[index], value.Type);
    }
}
