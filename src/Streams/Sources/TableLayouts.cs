using Millrace.Streams.Catalogs;
using Millrace.Streams.Planning;
using Millrace.Streams.Queries;
using Millrace.Streams.Syntax;

namespace Millrace.Streams.Sources;

/// <summary>Decides the <see cref="CapturedTable.Layout"/> of a source's tables, by one catalog.</summary>
internal sealed class TableLayouts(Catalog catalog, CatalogEntry source)
{
    private readonly List<CatalogEntry> _altered =
        [.. catalog.Entries.Values.Where(it => it.Input == source.Name && UsersAlterations(it).Any())];

    /// <summary>Changes with each ALTER TABLE of the source's tables.</summary>
    public int Generation => _altered.SelectMany(UsersAlterations).Select(it => it.Generation).DefaultIfEmpty().Max();

    public static Relation RelationOf(CapturedTable table) => new(table.FullName, ObjectKind.Table,
        [.. table.Layout.Select(column => new Column(column.Name, Parser.ParseType(column.Type)))])
    {
        IsDebezium = true,
        Key = table.Key.Count == 0 ? null : [.. table.Layout.Index().Where(it => it.Item.IsKey).Select(it => it.Index)],
    };

    /// <summary>A column that a user has dropped is still stored, so that dropping it needs no copy.</summary>
    public CapturedTable WithLayout(CapturedTable table)
    {
        var columns = TableDifference.ColumnsOf(table, source.Rules);
        var entry = _altered.Find(it => table.Id is not null && it.Table?.Identity == table.Identity)
            ?? _altered.Find(it => it.CapturedTable == table.FullName);
        if (entry is null)
            return table with { Layout = columns };
        var followed = TableDifference.Apply(entry, catalog.RelationOf(entry), table, catalog.Generation + 1);
        foreach (var (name, declared) in catalog.RelationOf(followed).Columns)
        {
            var type =
                declared with { Name = null, Element = declared.Element is { } it ? it with { Name = null } : null };
            var column = new StoredColumn(name, $"{type}", table.Key.Contains(name));
            if (columns.FindIndex(known => known.Name == name) is >= 0 and var index)
                columns[index] = column;
            else
                columns.Add(column);
        }
        return table with { Layout = columns };
    }

    private static IEnumerable<Alteration> UsersAlterations(CatalogEntry table) =>
        (table.Alterations ?? []).Where(it => it is { IsFollowed: false, Type: not null });
}
