using Millrace.Streams.Catalogs;
using Millrace.Streams.Queries;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sources;

/// <param name="Schema">Null for public.</param>
/// <param name="Others">See <see cref="CatalogEntry.OtherNames"/>.</param>
internal sealed record TableName(string? Schema, string Local, IReadOnlyList<string>? Others)
{
    public string Key => SchemaNames.Key(Schema, Local);
}

/// <summary>
/// Names a source's tables. Each can be written as SCHEMA.TABLE and as SCHEMA_TABLE, and the first of one name also
/// without its schema. A source from before <see cref="CatalogEntry.SourceRules"/> lists them all in public.
/// </summary>
internal sealed class TableNames(Catalog before, CatalogEntry source)
{
    private readonly HashSet<string> _taken = [.. before.ByOtherName.Select(it => it.Key)];

    /// <inheritdoc cref="SourceCapture.HasFlatNames"/>
    private bool IsFlat => source.Capture!.HasFlatNames;

    /// <summary>What other products call a schema is the whole database.</summary>
    private bool HasSchemas => !IsFlat
        && source is { Rules: >= CatalogEntry.SourceRules, Capture.Facts.Product: "postgresql" or "sqlserver" };

    /// <summary>The other names of a table that an earlier release has declared.</summary>
    public static IReadOnlyList<string>? WithQualified(CatalogEntry entry, CapturedTable table) =>
        SchemaNames.Key(SchemaOf(table), table.Name) is var name && name != table.Name && name != entry.Name
            ? [name] : null;

    /// <summary>Orders tables by their claim to a plain name: the default schema, and then the search path.</summary>
    public int RankOf(CapturedTable table) => IsDefault(SchemaOf(table)) ? -1 : IsFlat ? 0
        : (source.Capture!.Facts?.SearchPath ?? []).TakeWhile(schema => schema != SchemaOf(table)).Count();

    /// <exception cref="SqlException">Another object has the name.</exception>
    public TableName Choose(CapturedTable table, Catalog catalog)
    {
        var schema = SchemaOf(table);
        var joined = $"{schema.ToLowerInvariant()}_{table.Name}";
        var alias = source.Capture!.Aliases?.GetValueOrDefault(table.FullName);
        var hasNamesake = catalog.Entries.GetValueOrDefault(table.Name) is { CapturedTable: not null } other
            && other.Input == source.Name;
        var name = alias is not null ? new TableName(null, alias, null)
            : HasSchemas && !IsDefault(schema) && !schema.Contains('.') ? new TableName(schema, table.Name, null)
            : new TableName(null, hasNamesake ? joined : table.Name, null);
        if (catalog.Entries.ContainsKey(name.Key))
            throw new SqlException(SqlState.DuplicateTable,
                $"relation \"{name.Key}\" already exists, so table {table.FullName} cannot get it")
            {
                Hint = $"Drop the relation, or choose another name, as in FOR TABLES ({table.FullName} AS name).",
            };
        string[] wanted = IsFlat || alias is not null || schema == SchemaNames.Public ? []
            : [$"{schema}.{table.Name}", $"{schema.ToLowerInvariant()}.{table.Name}", table.Name, joined];
        var others = wanted.Where(it => it != name.Key && !catalog.Entries.ContainsKey(it) && _taken.Add(it)).ToList();
        return name with { Others = others.Count > 0 ? others : null };
    }

    public Catalog WithSchema(Catalog catalog, TableName name)
    {
        if (name.Schema is not { } schema || catalog.HasSchema(schema))
            return catalog;
        var key = Catalog.KeyOfSchema(schema);
        var sql = $"CREATE SCHEMA {SqlType.Quote(schema)}";
        return catalog.With(key, new CatalogEntry(key, ObjectKind.Schema, sql, CatalogEntry.NewId())
        {
            Schema = schema,
            Owner = source.Owner,
            IsImplicit = true,
        });
    }

    private static string SchemaOf(CapturedTable table) =>
        table.Schema == "" ? table.FullName.Split('.')[^2] : table.Schema;

    private static bool IsDefault(string schema) => schema is SchemaNames.Public or "dbo";
}
