using Millrace.Schemas.Tables;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Catalogs;

/// <summary>
/// An import writes a table's heirs and generated columns into a view that completes the table. Migrations do not
/// change that text, so this finds where it is out of date, or has become necessary.
/// </summary>
internal static class CompletedTables
{
    /// <summary>Ends the name of such a view.</summary>
    public const string Suffix = "$complete";

    public static bool IsOne(CatalogEntry view) =>
        view.ImportedFrom is not null && view.Name.EndsWith(Suffix, StringComparison.Ordinal);

    /// <param name="used">A view and all that it uses.</param>
    public static IEnumerable<string> Differences(List<CatalogEntry> used, DatabaseFacts database)
    {
        var tables = used.FindAll(it => it.CapturedTable is not null);
        var hasHeirs = tables.Exists(it => HeirsOf(it, database).Count > 0);
        return
            from query in used
            where query.ImportedFrom is not null && (hasHeirs || IsOne(query))
            let named = NamedIn(query, tables)
            from table in IsOne(query) ? named.Take(1) : named
            let heirs = HeirsOf(table, database)
            where !IsOne(query) ? heirs.Count > 0
                : !heirs.SetEquals(named.Skip(1).Select(it => it.CapturedTable!)) || ComputesStored(query, table)
            select $"the child tables or generated columns of {table.CapturedTable} have changed. "
                + "Import the view again";
    }

    private static HashSet<string> HeirsOf(CatalogEntry table, DatabaseFacts database) =>
        [.. database.Heirs?.GetValueOrDefault(table.CapturedTable!) ?? []];

    private static bool ComputesStored(CatalogEntry view, CatalogEntry table) => (table.Table?.Columns ?? [])
        .Any(it => view.Sql.Contains($") AS {SqlType.Quote(it.Name)}", StringComparison.Ordinal));

    /// <summary>The tables that a query names without ONLY, in its order.</summary>
    private static List<CatalogEntry> NamedIn(CatalogEntry query, List<CatalogEntry> tables)
    {
        var named = new List<CatalogEntry>();
        Parser.Parse(query.Sql, name =>
        {
            var target = query.Bindings?.GetValueOrDefault(name.Written) ?? $"{name}";
            if (name is { IsOnly: false, IsOptional: false })
                named.AddRange(tables.Where(it => it.Name == target));
            return null;
        });
        return named;
    }
}
