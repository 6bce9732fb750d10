using Millrace.Streams.Catalogs;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>Gives the names that a statement writes without a schema the schema that the session's path finds.
/// </summary>
internal static class SearchPaths
{
    /// <param name="path">The schemas of the search path that exist.</param>
    public static Statement Resolve(
        Statement statement, IReadOnlyList<string> path, Catalog catalog, ISystemCatalog? system) =>
        FunctionDefinitions.WithSignature(WithSchemas(statement, path, catalog, system), catalog);

    /// <summary>Warns of each name in a view that its source's search path would find in another schema.</summary>
    public static IEnumerable<string> Differences(CatalogEntry view, IEnumerable<string> uses, Catalog catalog)
    {
        var plain = new Dictionary<string, string>();
        Parser.Parse(view.Sql, name =>
        {
            if (!name.IsQualified)
                plain[view.Bindings?.GetValueOrDefault(name.Text) ?? name.Text] = name.Text;
            return null;
        });
        return
            from table in uses.Where(plain.ContainsKey).Select(name => catalog.Entries[name])
            where table.CapturedTable is not null
            let capture = catalog.Entries[table.Input!].Capture!
            let first = capture.Facts?.SearchPath.Select(schema => $"{schema}.{plain[table.Name]}")
                .FirstOrDefault(capture.Declared.Contains)
            where first is not null && first != table.CapturedTable
            select $"\"{plain[table.Name]}\" is table {table.CapturedTable} here, but the database's search_path finds "
                + "another first; write its schema";
    }

    private static Statement WithSchemas(
        Statement statement, IReadOnlyList<string> path, Catalog catalog, ISystemCatalog? system)
    {
        // ksqlDB has no schemas, so its statements and their translations name objects of public.
        if (statement.IsKsql || statement.Origin is not null)
            return statement;

        // The catalog finds other names by itself. But another object can take one, so a stored statement binds them.
        var isDefault = path is [SchemaNames.Public];
        if (isDefault && statement is not CreateFunction
            && (statement is SelectStatement || catalog.ByOtherName.Count == 0))
            return statement;
        var resolved = Parser.Parse(statement.Text, name =>
        {
            var isAsWritten = name.IsQualified || (isDefault && name.SearchPath is null);
            var key = isAsWritten ? $"{name}" : Find(name.Text, name.SearchPath ?? path);
            return catalog.Find(key)?.Name ?? (name.IsOptional && !catalog.Overloads.Contains(key) ? null : key);
        });
        if (isDefault && resolved.Bindings is null)
            return statement;
        if (resolved is not CreateStatement create)
            return resolved;
        if (create.Name.IsQualified)
            return create with { Name = create.Name with { Target = null } };
        var schema = path.Count > 0 ? path[0]
            : throw new SqlException(SqlState.UndefinedSchema, "no schema has been selected to create in", create.At);
        return create with
        {
            Name = create.Name with { Schema = schema == SchemaNames.Public ? null : schema, Target = null },
        };

        string Find(string name, IReadOnlyList<string> path) => path
            .Append(SchemaNames.Catalog).Select(it => SchemaNames.Key(it, name))
                .FirstOrDefault(it => catalog.Entries.ContainsKey(it) || catalog.Overloads.Contains(it)
                || system?.Has(it) == true)
            ?? path.Select(it => SchemaNames.Key(it, name)).FirstOrDefault(catalog.ByOtherName.Contains)
            ?? SchemaNames.Key(path.Count > 0 ? path[0] : SchemaNames.Catalog, name);
    }
}
