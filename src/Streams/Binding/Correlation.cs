using Millrace.Streams.Expressions;
using Millrace.Streams.Values;

namespace Millrace.Streams.Binding;

/// <summary>Collects the values that a subquery reads from the queries around it.</summary>
/// <param name="outer">The row around the subquery.</param>
/// <param name="parent">That of the query around it, if that is a subquery too.</param>
internal sealed class Correlation(Scope outer, Correlation? parent)
{
    private readonly List<Expr> _arguments = [];

    /// <summary>Whether a value is the same for all rows, so that a subquery can have it in place.</summary>
    public static bool IsConstant(Expr value) => value.Descendants.All(
        it => it.Kind is ExprKind.Literal or ExprKind.Parameter or ExprKind.Call || it.Detail is PendingClock);

    /// <summary>The values, as expressions of the query around the subquery.</summary>
    public IReadOnlyList<Expr> Arguments => Carrier?.Arguments ?? _arguments;

    /// <summary>Whether a value that is found is refused, since it would not reach the subquery.</summary>
    public bool IsBarrier { get; init; }

    /// <summary>For a result of <see cref="SeenFrom"/>, the correlation that has its arguments.</summary>
    private Correlation? Carrier { get; init; }

    /// <summary>
    /// The correlation for a WITH query that this subquery reads. It hides the rows between the two.
    /// </summary>
    /// <param name="defining">That of the query which has the WITH clause.</param>
    public Correlation SeenFrom(Correlation defining) => this == defining ? this
        : new Correlation(outer with { Columns = [] }, parent?.SeenFrom(defining))
        {
            Carrier = this,
            IsBarrier = IsBarrier,
        };

    public Expr? Find(string? table, string name, Position at) =>
        Find(table, scope => scope.Find(table, name, at), at);

    /// <summary>Looks for a value in each row around the subquery, up to the first that has the table.</summary>
    public Expr? Find(string? table, Func<Scope, Expr?> find, Position at)
    {
        var isOwnTable = table is not null && outer.HasTable(table);
        if ((find(outer) ?? (isOwnTable ? null : parent?.Find(table, find, at))) is not { } value)
            return null;
        if (IsConstant(value))
            return value;
        return !IsBarrier ? Pass(value)
            : throw SqlException.Unsupported("a value of the outer query in a constant or in MATCH_RECOGNIZE", at);
    }

    /// <summary>Whether a name is that of a whole row around the subquery, and not of a table there.</summary>
    public bool HasRow(string name) => !outer.HasTable(name)
        && (outer.Columns.Any(it => it.Name == name && it.Type.IsRow) || parent?.HasRow(name) == true);

    /// <summary>Passes a value that is bound in the query around, in place of all but the first arguments.</summary>
    public Expr PassInstead(int kept, Func<Scope, Correlation?, Expr> bind)
    {
        if (Carrier is null)
            _arguments.RemoveRange(kept, _arguments.Count - kept);
        return Pass(bind(outer, parent));
    }

    /// <summary>Returns the expression by which the subquery reads a value.</summary>
    public Expr Pass(Expr value)
    {
        if (Carrier is not null)
            return Carrier.Pass(value);
        if (!_arguments.Exists(value.IsSame))
            _arguments.Add(value);
        var index = _arguments.FindIndex(value.IsSame);
        return new Expr(ExprKind.Outer, value.Type, value.Name) { Index = index };
    }
}
