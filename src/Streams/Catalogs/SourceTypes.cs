using Millrace.Schemas.Tables;
using Millrace.Streams.Expressions;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Catalogs;

/// <summary>A named type of a source's database, from one generation of the catalog on.</summary>
/// <param name="Type">What it stands for, which can name another one.</param>
public sealed record SourceType(string Schema, string Name, string Type, int Generation)
{
    internal string Key => SchemaNames.Key(Schema, Name);
}

/// <summary>
/// A source's types by name. An enum has the labels that its columns have. Its earlier versions stay, since
/// a view over topics keeps the types that it was created with. A domain is its base type, without its constraints.
/// </summary>
internal static class SourceTypes
{
    /// <summary>Returns null if there is no such type.</summary>
    /// <exception cref="SqlException">It is a domain over a type that SQL here lacks.</exception>
    public static SqlType? Find(CatalogEntry source, string name, int generation, int depth = 0)
    {
        var capture = source.Capture!;
        var known = Of(capture.Facts?.Types ?? [], 0).Concat(capture.Types ?? [])
            .Where(it => it.Generation <= generation).ToList();
        var found = (capture.Facts?.SearchPath ?? []).Select(schema => SchemaNames.Key(schema, name)).Prepend(name)
            .Select(key => known.FindLast(it => it.Key == key)).FirstOrDefault(it => it is not null)
            ?? (known.Where(it => it.Name == name).GroupBy(it => it.Key).ToList() is [var only] ? only.Last() : null);
        if (capture.Facts?.Types.Any(it => it.IsChecked && SchemaNames.Key(it.Schema, it.Name) == found?.Key) == true)
            Meaning.Current.Note(SqlFinding.DomainUnchecked,
                $"the constraints of its domain {name} are not checked here. Use the base type to accept that");
        if (found is null || depth > Limits.Depth)
            return null;
        var type = Resolve(source, Parser.ParseType(found.Type), generation, depth);
        return type.Kind < TypeKind.Array && source.OwnDefaults().ShowsSourceTypes
            ? type with { Declared = new(found.Schema, found.Name) } : type;
    }

    /// <summary>The present type that the database writes so; null if SQL here lacks it.</summary>
    public static SqlType? TryResolve(CatalogEntry source, string written)
    {
        try
        {
            return new Meaning(null).Apply(
                () => Resolve(source, Parser.ParseType(written), int.MaxValue, depth: 0).AsDeclared());
        }
        catch (SqlException)
        {
            return null;
        }
    }

    /// <summary>The versions to add for a database's present types. A renamed type's old name leads to the new one.
    /// </summary>
    public static List<SourceType> Changes(
        IReadOnlyList<SourceType> known, IEnumerable<NamedType> types, int generation)
    {
        var last = known.GroupBy(it => it.Key).ToDictionary(it => it.Key, it => it.Last());

        // Tables get an enum's new labels one by one, and the first decides.
        var present = Of(types, generation).GroupBy(it => it.Key)
            .Select(versions => versions.MaxBy(Recency)!).ToList();
        var changed = present.FindAll(it => last.GetValueOrDefault(it.Key)?.Type != it.Type);
        var renamed =
            from gone in last.Values.ExceptBy(present.Select(it => it.Key), it => it.Key)
            let heir = changed.Find(it => it.Type == gone.Type && !last.ContainsKey(it.Key))
            where heir is not null
            select gone with { Type = SqlType.Quote(heir.Key), Generation = generation };
        return [.. changed, .. renamed];

        int Recency(SourceType type) =>
            (known.LastOrDefault(it => it.Name == type.Name && it.Type == type.Type) ?? type).Generation;
    }

    private static SqlType Resolve(CatalogEntry source, SqlType type, int generation, int depth) => type switch
    {
        { Kind: TypeKind.Unknown, Name: { } other } =>
            Find(source, other, generation, depth + 1) ?? Catalog.Empty.Context.Resolve(type),
        { Element: { } element } => type with { Element = Resolve(source, element, generation, depth) },
        { Kind: TypeKind.Struct } =>
            SqlType.RowOf(type.Fields.Select(it => it with { Type = Resolve(source, it.Type, generation, depth) })),
        _ => type,
    };

    private static IEnumerable<SourceType> Of(IEnumerable<NamedType> types, int generation) =>
        types.Where(it => it is { Labels: [_, ..] } or { BaseType: not null } or { RowType: not null })
            .Select(it => new SourceType(
                it.Schema, it.Name, it.BaseType ?? it.RowType ?? $"{SqlType.Enum(it.Labels!)}", generation));
}
