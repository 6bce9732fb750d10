using Millrace.Streams.Expressions;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Planning;

/// <summary>A parameter of a statement.</summary>
/// <param name="Type">Unknown to infer it; the value is then text, which is parsed as that type.</param>
/// <param name="Value">Null while the statement is only described.</param>
public sealed record SqlParameter(SqlType Type, Datum? Value)
{
    /// <summary>Stands for the value in a plan that runs again with others.</summary>
    internal Expr? Variable { get; init; }
}

/// <summary>What a query can refer to.</summary>
/// <param name="Find">Returns the relation with a name, or null.</param>
/// <param name="Names">The names to suggest for one that does not exist.</param>
public sealed record BindContext(Func<Name, Relation?> Find, Func<IEnumerable<string>> Names)
{
    /// <summary>Whether the query runs once, over what its topics hold now.</summary>
    public bool IsBatch { get; init; }

    /// <summary>Whether its inputs advance together, so that it need not compute their materialized views.</summary>
    public bool ReadsStoredViews { get; init; }

    /// <summary>Chooses materialized views that the query computes from their inputs in any case.</summary>
    internal Func<Relation, bool>? ComputesView { get; init; }

    /// <summary>Whether joins may be reordered. The state of a view from before that rule forbids it.</summary>
    public bool OrdersJoins { get; init; } = true;

    /// <summary>Whether overlapping windows may share slices, which an earlier view's state forbids too.</summary>
    public bool SharesSlices { get; init; } = true;

    /// <summary>Whether functions have the results of release 0.2.0, which a view's state from then holds.</summary>
    public bool HasReleasedFunctions { get; init; }

    /// <summary>Whether a source's zone and collations have no effect, as in releases up to 0.4.0.</summary>
    public bool HasReleasedMeaning { get; init; }

    /// <summary>The name under which the catalog has the query; null for a statement.</summary>
    public string? StoredName { get; init; }

    /// <summary>The zone that the session has set; without one, a statement has UTC. A stored query has its source's.
    /// </summary>
    internal SqlTimeZone? TimeZone { get; init; }

    /// <summary>The server's default for a statement that reads no source; see <see cref="Meaning.ShowsTypes"/>.
    /// </summary>
    internal bool ShowsTypes { get; init; }

    /// <summary>Columns that were added after this generation of the catalog cannot be named.</summary>
    public int Generation { get; init; } = int.MaxValue;

    public IReadOnlyList<SqlParameter> Parameters { get; init; } = [];

    /// <summary>Receives the zero-based index and the inferred type of each parameter that has none.</summary>
    public Action<int, SqlType>? Inferred { get; init; }

    /// <summary>Binds the functions of the session, such as now() and current_user; null for any other.</summary>
    public Func<string, Expr[], Expr?>? Function { get; init; }

    /// <summary>The <see cref="QueryPlan.ClockStep"/> that a view asks for; null to choose one.</summary>
    public long? ClockStep { get; init; }

    public int RecursionLimit { get; init; } = Limits.RecursiveSteps;

    /// <summary>Returns the overloads that a <see cref="Term.Function"/> names.</summary>
    public Func<string, IReadOnlyList<CreateFunction>> FindFunctions { get; init; } = _ => [];

    /// <summary>Returns the type with a name that the parser does not know, or null.</summary>
    public Func<string, SqlType?> FindType { get; init; } = _ => null;

    /// <summary>Returns the model with a name, or null.</summary>
    public Func<string, ModelEndpoint?> FindModel { get; init; } = _ => null;

    /// <summary>Binds an explicit cast that needs the catalog, such as one to regclass; null for any other.</summary>
    public Func<Expr, SqlType, Expr?>? Cast { get; init; }

    /// <summary>Returns a reference's key, or null if it has none. It is null where no rights are checked.</summary>
    internal Func<string, byte[]?>? ReadSecret { get; init; }

    internal Meaning NewMeaning() => new(StoredName is null ? TimeZone ?? SqlTimeZone.Utc : null)
    {
        ChosenZone = StoredName is null ? TimeZone : null,
        IgnoresSource = HasReleasedMeaning,
        IsReleased = HasReleasedMeaning,
        ServerShowsTypes = ShowsTypes && StoredName is null,
    };

    /// <summary>Looks up the names in a type.</summary>
    /// <exception cref="SqlException">A type does not exist.</exception>
    public SqlType Resolve(SqlType type) => type switch
    {
        { Kind: TypeKind.Unknown, Name: { } name } => FindType(name) ?? name switch
        {
            "oid" => SqlType.BigInt,
            _ when name.Split('.')[^1] == SqlType.Citext.Name => SqlType.Citext,
            _ when name.Split('.')[^1] is var other
                && other is "ltree" or "lquery" or "inet" or "cidr" or "macaddr" or "macaddr8" => SqlType.Other(other),
            _ when SqlRange.Subtypes.ContainsKey(name) => SqlType.Other(name),
            "name" or "jsonpath" or "cstring" or "regdictionary" or "regconfig" => SqlType.Text,
            "char" => SqlType.Text with { IsPadded = true, Precision = 1 },
            _ => throw SqlException.Unknown(SqlState.UndefinedObject, "type", name, Parser.KnownTypes, type.At),
        },
        { Element: { } element } => type with { Element = Resolve(element) },
        { Kind: TypeKind.Struct } => SqlType.StructOf(type.Fields.Select(it => it with { Type = Resolve(it.Type) })),
        _ => type,
    };
}
