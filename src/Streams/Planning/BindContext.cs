using Millrace.Streams.Expressions;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Planning;

/// <summary>A parameter of a statement.</summary>
/// <param name="Type">Unknown to infer it; the value is then text, which is parsed as that type.</param>
/// <param name="Value">Null while the statement is only described.</param>
public sealed record SqlParameter(SqlType Type, Datum? Value);

/// <summary>What a query can refer to.</summary>
/// <param name="Find">Returns the relation with a name, or null.</param>
/// <param name="Names">The names to suggest for one that does not exist.</param>
public sealed record BindContext(Func<Name, Relation?> Find, Func<IEnumerable<string>> Names)
{
    /// <summary>Whether the query runs once, over what its topics hold now.</summary>
    public bool IsBatch { get; init; }

    /// <summary>Whether joins may be reordered. The state of a view from before that rule forbids it.</summary>
    public bool OrdersJoins { get; init; } = true;

    public IReadOnlyList<SqlParameter> Parameters { get; init; } = [];

    /// <summary>Receives the zero-based index and the inferred type of each parameter that has none.</summary>
    public Action<int, SqlType>? Inferred { get; init; }

    /// <summary>Binds the functions of the session, such as now() and current_user; null for any other.</summary>
    public Func<string, Expr[], Expr?>? Function { get; init; }
}
