using Millrace.Streams.Catalogs;
using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>What pg_catalog and information_schema add to the queries of a session that run once.</summary>
internal interface ISystemCatalog
{
    /// <summary>Whether there is a relation with this schema and name.</summary>
    bool Has(string name);

    /// <summary>Returns a relation with constant rows; null for any other name.</summary>
    Relation? Find(string name);

    /// <inheritdoc cref="BindContext.Function"/>
    Expr? Bind(string name, Expr[] args);

    /// <inheritdoc cref="BindContext.FindType"/>
    SqlType? FindType(string name);

    /// <inheritdoc cref="BindContext.Cast"/>
    Expr? Cast(Expr value, SqlType type);
}

/// <summary>The part of the catalog that a user may describe.</summary>
/// <param name="Schemas">Those that the user owns, or in which the user sees an object.</param>
/// <param name="SearchPath">The schemas of the session's search path that exist.</param>
internal sealed record VisibleObjects(string User, IReadOnlyList<CatalogEntry> Schemas,
    IReadOnlyList<(CatalogEntry Entry, Relation Relation)> Objects, IReadOnlyList<string> SearchPath)
{
    /// <summary>The names of the objects that the user may read; null unless they were requested.</summary>
    public IReadOnlySet<string>? Readable { get; init; }

    public IReadOnlySet<string>? Writable { get; init; }
}
